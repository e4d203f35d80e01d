/** Derives the settings of schema sync from link properties, and the topic of a subject from its name. */
import type { RegistrySettings, SchemaSyncSettings } from '../ports/index.ts'
import type { LinkConfigs } from './link-configs.ts'
import type { RegistrySide } from './schema-config-rows.ts'

/** `TOPIC-key`, `TOPIC-value`, or a topic and a qualified record name. File names are the subjects of references. */
const TOPIC_SUBJECT = /^(?::\.[^:]*:)?([\w.-]{1,249})-(?:key|value|(?:\w+\.)+(?!(?:proto|json|avsc)$)\w+)$/

/** The topic under TopicNameStrategy or TopicRecordNameStrategy. Undefined for a subject that any topic may use. */
export const topicOfSubject = (subject: string): string | undefined => TOPIC_SUBJECT.exec(subject)?.[1]

export function schemaSyncSettings(configs: LinkConfigs): SchemaSyncSettings {
  const registry = (side: RegistrySide): RegistrySettings => {
    const prefix = `schema.sync.${side}.`
    return { prefix, properties: Object.fromEntries([...configs.overrides].filter(([key]) => key.startsWith(prefix))) }
  }
  const prefix = configs.must('cluster.link.prefix')
  return {
    source: registry('source'),
    destination: registry('destination'),
    context: configs.must('schema.sync.destination.context') || undefined,
    // Serializers derive the subject from the mirror topic's name.
    rename: subject => (topicOfSubject(subject) === undefined ? subject : `${prefix}${subject}`),
    requestTimeoutMs: configs.must('schema.sync.request.timeout.ms'),
    ignoresGuids: !configs.must('schema.sync.guid.check.enable'),
    requestsPerSecondMax: configs.must('schema.sync.max.requests.per.second'),
  }
}
