/** Starts REST: TLS, logins and access around the application; called by the composition root. */
import { Server as TlsServer } from 'node:tls'
import type { Authorizer } from '../../broker/metadata/authorizer.ts'
import type { Controller } from '../../broker/metadata/controller-port.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { Logger } from '../../core/logger.ts'
import { type ListenerSecurity, openListener } from '../../kafka/network/listener-security.ts'
import type { RestContext } from '../../rest/context.ts'
import { buildRestApplication } from '../../rest/server.ts'
import { audited } from '../audited-authorizer.ts'
import { type Connectors, CredentialWatch, credentialMetrics } from '../security/credential-watch.ts'
import { ListenersSecurity } from '../security/listeners-security.ts'
import type { NodeCredentials } from '../security/node-credentials.ts'
import type { Startup } from '../startup.ts'
import { protectFastifyFromListing } from './network-interfaces.ts'
import { Passwords } from './passwords.ts'
import { restAccess } from './rest-access.ts'
import { RestAuthenticator } from './rest-authenticator.ts'
import { listenerUrl, type RestSettings } from './rest-settings.ts'
import { readUiFiles } from './ui-files.ts'
import { UsersFile } from './users-file.ts'

export interface RestServerOptions {
  readonly settings: RestSettings
  readonly application: Omit<RestContext, 'authenticator' | 'access' | 'clock' | 'logger' | 'ui'>
  readonly controller: Pick<Controller, 'image' | 'subscribe'>
  readonly authorizer: Authorizer
  /** How a permission is granted, if not by an ACL. */
  readonly accessRemedy?: string
  readonly nodeId: number
  /** The server's properties file. */
  readonly file: ReadonlyMap<string, string>
  readonly tlsReloadMs: number
  readonly credentials: NodeCredentials
  readonly connectors?: () => Connectors
  readonly clock: Clock
  readonly logger: Logger
}

/** Listens; resolves to the URL. */
export async function startRest(options: RestServerOptions, startup: Startup): Promise<string> {
  const { settings, controller, authorizer, clock } = options
  const { endpoint, usersFile } = settings
  const logger = options.logger.child({ component: 'rest' })
  const listeners = new ListenersSecurity({ ...options, reloadMs: options.tlsReloadMs, logger })
  let security: ListenerSecurity = openListener
  if (endpoint.protocol === 'SSL') {
    security = await listeners.load(endpoint)
    startup.onStop('REST listener security', () => listeners.close())
    await controller.subscribe(listeners)
  }
  const file = usersFile === undefined ? undefined : await UsersFile.open(usersFile, { clock, logger })
  const passwords = new Passwords({ file, image: () => controller.image })
  const authenticator = new RestAuthenticator({ ...settings, passwords, security: () => security, clock, logger })
  const checks = restAccess(controller, audited(authorizer, options.logger))
  const access = options.accessRemedy === undefined ? checks : { ...checks, remedy: options.accessRemedy }
  const watch = new CredentialWatch(options)
  startup.onStop('credential watch', async () => watch.close())
  const page = await readUiFiles()
  const rest = await buildRestApplication(
    {
      ...options.application,
      metrics: [...options.application.metrics, credentialMetrics(options.credentials)],
      credentials: {
        nodeId: options.nodeId,
        error: () => watch.error,
        warning: () => watch.warning,
        check: () => watch.check(),
      },
      authenticator,
      access,
      ui: page,
      clock,
      logger,
      hideDeletedMirrors: settings.hideDeletedMirrors,
    },
    security.tls?.options,
  )
  startup.onStop('REST', () => rest.close())
  protectFastifyFromListing()
  const url = await rest.listen({ host: endpoint.host, port: endpoint.port })
  const { server } = rest
  if (server instanceof TlsServer)
    listeners.watch(endpoint, {
      changeSecurity(changed) {
        security = changed
        if (changed.tls) server.setSecureContext(changed.tls.options)
      },
    })
  return listenerUrl(endpoint.host, url)
}
