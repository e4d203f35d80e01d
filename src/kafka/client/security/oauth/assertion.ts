/** The signed JWT that identifies a link to a token endpoint (RFC 7523), from `sasl.oauthbearer.assertion.*`. */
import { createPrivateKey, type KeyObject, randomUUID } from 'node:crypto'
import { type JWTPayload, SignJWT } from 'jose'
import { readUserText } from '../../../../core/user-file.ts'
import type { SaslSettings } from '../sasl-settings.ts'

const PREFIX = 'sasl.oauthbearer.assertion.'

export const hasAssertion = ({ properties }: SaslSettings): boolean =>
  ['file', 'private.key.file', 'claim.iss'].some(name => properties[PREFIX + name] !== undefined)

/** Reads the files on every call, because platforms such as Kubernetes rotate them. */
export async function assertionOf({ properties, clock }: SaslSettings): Promise<string> {
  const setting = (name: string): string | undefined => properties[PREFIX + name]
  const file = setting('file')
  if (file !== undefined) return (await readUserText(file)).trim()

  const key = await readKey(setting('private.key.file'), setting('private.key.passphrase'))
  const template = await readTemplate(setting('template.file'))
  const claims: JWTPayload = {}
  for (const name of ['aud', 'iss', 'sub']) claims[name] = setting(`claim.${name}`)
  const nowSeconds = Math.floor(clock.nowMs() / 1000)
  const assertion = new SignJWT({ ...claims, ...template.payload })
    .setProtectedHeader({ ...template.header, alg: setting('algorithm') ?? 'RS256', typ: 'JWT' })
    .setIssuedAt(nowSeconds)
    .setNotBefore(nowSeconds - Number(setting('claim.nbf.seconds') ?? 60))
    .setExpirationTime(nowSeconds + Number(setting('claim.exp.seconds') ?? 300))
  if (setting('claim.jti.include') === 'true') assertion.setJti(randomUUID())
  return await assertion.sign(key).catch(() => {
    throw new Error(
      `the key does not fit ${PREFIX}algorithm: RS256 needs RSA with 2048 bits or more, ES256 needs P-256`,
    )
  })
}

async function readKey(path: string | undefined, passphrase: string | undefined): Promise<KeyObject> {
  if (path === undefined) throw new Error(`an assertion needs ${PREFIX}file or ${PREFIX}private.key.file`)
  const key = await readUserText(path)
  try {
    return createPrivateKey({ key, passphrase })
  } catch {
    throw new Error(`${PREFIX}private.key.file is not a PEM private key, or its passphrase is wrong or missing`)
  }
}

async function readTemplate(path: string | undefined): Promise<{ header?: object; payload?: object }> {
  if (path === undefined) return {}
  const text = await readUserText(path)
  try {
    const { header, payload } = JSON.parse(text)
    return { header, payload }
  } catch {
    // The parser's own message would quote the file.
    throw new Error(`${PREFIX}template.file must be a JSON object with "header" and "payload"`)
  }
}
