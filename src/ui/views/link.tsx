/** One link: how it is, its mirrors, tasks, configuration, groups and ACLs. The frame shows it for `#/links/…`. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { LinkData } from '../../rest/schemas/links.ts'
import { stoppedCount } from '../../rest/text/protection-text.ts'
import { LinkActions } from '../actions/link-actions.tsx'
import { links } from '../live/cluster-state.ts'
import { followMirrors } from '../live/mirror-rows.ts'
import { linkHref, linkStatus } from '../live/problems.ts'
import { remoteOf } from '../live/remote-clusters.ts'
import { CatchUpBar } from '../parts/catch-up.tsx'
import { Failure, Nothing, Notice } from '../parts/notice.tsx'
import { Status } from '../parts/status.tsx'
import { numberText } from '../text/numbers.ts'
import { CutoverNotice } from './cutover-notice.tsx'
import { LinkAcls } from './link-acls.tsx'
import { LinkConfiguration } from './link-configuration.tsx'
import { LinkCutover } from './link-cutover.tsx'
import { LinkFailover } from './link-failover.tsx'
import { LinkGroups } from './link-groups.tsx'
import { LinkMirrors } from './link-mirrors.tsx'
import { LinkProtection } from './link-protection.tsx'
import { LinkSchemas } from './link-schemas.tsx'
import { LinkSets } from './link-sets.tsx'
import { LinkTasks } from './link-tasks.tsx'
import { CopyMetrics, MirrorCounts, remoteLabel } from './overview.tsx'

const TABS = [
  { tab: 'mirrors', text: 'Mirrors' },
  { tab: 'tasks', text: 'Tasks' },
  { tab: 'configuration', text: 'Configuration' },
  { tab: 'groups', text: 'Groups' },
  { tab: 'acls', text: 'ACLs' },
  { tab: 'schemas', text: 'Schemas' },
  { tab: 'cutover', text: 'Cutover' },
  { tab: 'failover', text: 'Failover report' },
] as const

function hasTab(link: LinkData, tab: string): boolean {
  if (tab === 'schemas') return link.schema_sync !== undefined
  return tab !== 'failover' || stoppedCount(link) > 0
}

interface LinkViewProps {
  readonly name: string
  readonly tab: string
  readonly status: string | undefined
}

export function LinkView({ name, tab, status }: LinkViewProps) {
  const link = links.value?.find(each => each.link_name === name)
  const error = useSignal<unknown>(undefined)
  useEffect(() => followMirrors(name, problem => (error.value = problem)), [name, error])
  if (!link)
    return links.value === undefined ? (
      <Nothing>Loading…</Nothing>
    ) : (
      <Notice tone="warn">Link "{name}" does not exist.</Notice>
    )
  return (
    <div class="stack">
      <div class="heading">
        <div>
          <p class="crumbs">
            <a href="#/">Overview</a> / Link
          </p>
          <div class="title-line">
            <h1>{name}</h1>
            <Status {...linkStatus(link)} />
          </div>
        </div>
        <LinkActions link={link} />
      </div>
      <LinkProtection key={name} link={link} />
      {tab === 'cutover' ? null : <CutoverNotice link={name} />}
      <Metrics link={link} />
      {link.consistency_sets ? <LinkSets sets={link.consistency_sets} /> : null}
      {link.link_mode === 'SOURCE' ? (
        <>
          <Notice tone="calm">
            This is the source side of the link. Manage its mirrors on the destination cluster.
          </Notice>
          <LinkConfiguration link={name} />
        </>
      ) : (
        <>
          <nav class="tabs" aria-label="Link sections">
            {TABS.filter(each => each.tab === tab || hasTab(link, each.tab)).map(each => (
              <a
                key={each.tab}
                href={`${linkHref(name)}/${each.tab}`}
                {...(each.tab === tab ? { 'aria-current': 'page' as const } : {})}
              >
                {each.text}
                <TabCount link={link} tab={each.tab} />
              </a>
            ))}
          </nav>
          <Failure error={error.value} />
          <Part link={link} tab={tab} status={status} />
        </>
      )}
    </div>
  )
}

function TabCount({ link, tab }: { readonly link: LinkData; readonly tab: string }) {
  if (tab === 'mirrors') return <span class="tab-count">{numberText(link.topic_names.length)}</span>
  const errors = tab === 'tasks' ? (link.tasks ?? []).filter(task => task.errors.length > 0).length : 0
  return errors > 0 ? <span class="tab-count bad">{errors} in error</span> : null
}

function Part({
  link,
  tab,
  status,
}: {
  readonly link: LinkData
  readonly tab: string
  readonly status: string | undefined
}) {
  const { link_name: name } = link
  switch (tab) {
    case 'tasks':
      return <LinkTasks link={link} />
    case 'configuration':
      return <LinkConfiguration link={name} />
    case 'groups':
      return <LinkGroups link={name} />
    case 'acls':
      return <LinkAcls link={name} />
    case 'schemas':
      return <LinkSchemas link={name} sync={link.schema_sync} />
    case 'failover':
      return <LinkFailover link={name} />
    case 'cutover':
      return <LinkCutover key={name} link={link} />
    default:
      return <LinkMirrors key={name} link={name} status={status} />
  }
}

function Metrics({ link }: { readonly link: LinkData }) {
  return (
    <div class="card link-figures">
      <dl class="figures">
        <div>
          <dt>{remoteLabel(link)}</dt>
          <dd>{remoteOf(link) === null ? 'not connected yet' : <code>{remoteOf(link)}</code>}</dd>
          <dd class="note">{link.bootstrap_servers.join(', ')}</dd>
        </div>
        <CopyMetrics link={link} />
      </dl>
      {link.catch_up ? <CatchUpBar catchUp={link.catch_up} /> : null}
      <MirrorCounts link={link} />
    </div>
  )
}
