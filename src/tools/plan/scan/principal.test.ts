/** A plan names a principal only as the brokers would. */
import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { type PrincipalFacts, principalOf } from './principal.ts'

const LISTENERS = { listeners: 'ONE://:1,TWO://:2', 'ssl.client.auth': 'required' }

const principal = (protocol: string, configs: Record<string, string>, more: Partial<PrincipalFacts> = {}) =>
  principalOf({
    security: new Map([['security.protocol', protocol]]),
    user: 'CN=link,O=Test',
    manager: undefined,
    port: 2,
    brokerValue: name => configs[name],
    ...more,
  })

test("a certificate's subject goes through the rules of the client's listener", () => {
  const rules = { ...LISTENERS, 'listener.name.two.ssl.principal.mapping.rules': 'RULE:^CN=(\\w+).*/$1/U' }
  strictEqual(principal('SSL', {}), 'User:CN=link,O=Test')
  strictEqual(principal('SSL', rules), 'User:LINK')
  strictEqual(principal('SSL', rules, { port: 1 }), 'User:CN=link,O=Test')
  strictEqual(principal('SSL', rules, { user: 'O=Test' }), undefined)
  strictEqual(principal('SSL', { ...LISTENERS, 'ssl.client.auth': 'none' }), 'User:ANONYMOUS')
  strictEqual(principal('PLAINTEXT', {}, { user: undefined }), 'User:ANONYMOUS')
})

test('an API key, a token, Kerberos rules and a principal builder leave it unknown', () => {
  strictEqual(principal('SASL_SSL', {}, { user: 'link' }), 'User:link')
  strictEqual(principal('SASL_SSL', {}, { manager: 'Confluent Cloud' }), undefined)
  strictEqual(principal('SASL_SSL', {}, { user: undefined }), undefined)
  strictEqual(principal('SASL_SSL', { 'sasl.kerberos.principal.to.local.rules': 'RULE:[1:$1]' }), undefined)
  strictEqual(principal('SSL', { 'principal.builder.class': 'com.example.Builder' }), undefined)
})
