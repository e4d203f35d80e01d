/** The JAAS options that link validation reports as ignored, for each mechanism. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { securityWarnings } from '../../kafka/client/properties/security-checks.ts'

const IAM = { 'sasl.login.callback.handler.class': 'software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler' }

function ignored(properties: Record<string, string>): (string | undefined)[] {
  const given = new Map(Object.entries({ 'security.protocol': 'SASL_SSL', ...properties }))
  return securityWarnings(given, given).map(warning => /mechanism: (.*)\. Correct/.exec(warning)?.[1])
}

test('options that the mechanism does not read are named, and nothing that could be a password', () => {
  for (const [mechanism, options, names, more] of [
    ['PLAIN', 'username=a password=b tokenauth=true', ['tokenauth']],
    ['scram-sha-512', 'username=a password=b tokenauth=true', []],
    ['SCRAM-SHA-256', 'username=a password="b"hunter2="c" tokenAuth=true', ['[hidden], tokenAuth']],
    ['GSSAPI', 'useKeyTab=true storeKey=true keyTab=a principal=b renewTGT=true', ['renewTGT']],
    ['OAUTHBEARER', 'clientId=a extension_b=c ssl.truststore.location=d ssl.protocol=e', ['ssl.protocol']],
    ['OAUTHBEARER', 'awsRoleArn=a clientId=b', ['clientId'], IAM],
    ['AWS_MSK_IAM', 'awsRoleArn=a awsDebugCreds=true', ['awsDebugCreds']],
  ] as const)
    deepEqual(ignored({ 'sasl.mechanism': mechanism, 'sasl.jaas.config': `M required ${options};`, ...more }), names)
})

test('the local side of a tunnel is checked too, and a reference is skipped', () => {
  deepEqual(ignored({ 'local.sasl.mechanism': 'PLAIN', 'local.sasl.jaas.config': 'M required user=a;' }), ['user'])
  deepEqual(ignored({ 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': `\${env:JAAS}` }), [])
})
