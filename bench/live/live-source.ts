/** The source broker of the live benchmark, and the lines over which a copier can reach it. */
import { makeAuthority } from '../../src/kafka/network/tls/fakes/test-certificates.ts'
import { freePorts } from '../../test/support/free-port.ts'
import { startSlowLine } from '../../test/support/hostile/slow-line.ts'
import { type ClusterOptions, KafkaCluster } from '../../test/support/kafka/cluster.ts'
import type { Opened } from '../../test/support/opened.ts'

/** `tls` is distant too. */
export type LineName = 'near' | 'distant' | 'tls'

export interface LiveSource {
  readonly cluster: KafkaCluster
  /** The client properties for each line. */
  readonly lines: Readonly<Record<LineName, Readonly<Record<string, string>>>>
}

const LINE = { roundTripMs: 50, bytesPerSecond: 125e6 }

export async function startLiveSource(opened: Opened, options: ClusterOptions): Promise<LiveSource> {
  const [relay = 0, port = 0, tlsRelay = 0, tlsPort = 0] = await freePorts(4)
  await opened.add(startSlowLine(relay, port, LINE))
  await opened.add(startSlowLine(tlsRelay, tlsPort, LINE))
  const { authority, host } = makeAuthority()
  const oneLine = (pem: string): string => pem.replaceAll('\n', ' ')
  const advertised = { WAN: `127.0.0.1:${relay}`, TLS: `127.0.0.1:${tlsRelay}` }
  const properties = {
    ...options.properties,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,WAN:PLAINTEXT,TLS:SSL',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.key': oneLine(host.key),
    'ssl.keystore.certificate.chain': oneLine(host.certificate),
  }
  const listeners = { WAN: port, TLS: tlsPort }
  const cluster = await opened.add(KafkaCluster.start({ ...options, listeners, advertised, properties }))
  const tls = {
    'bootstrap.servers': advertised.TLS,
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': oneLine(authority.certificate),
  }
  return {
    cluster,
    lines: { near: { 'bootstrap.servers': cluster.bootstrap }, distant: { 'bootstrap.servers': advertised.WAN }, tls },
  }
}
