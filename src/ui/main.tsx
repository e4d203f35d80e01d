/**
 * The operator's page: begins to follow the cluster and shows the view that the address names. Loaded by index.html.
 */
import { effect } from '@preact/signals'
import { render } from 'preact'
import { loginWanted } from './api/api-client.ts'
import { clusterId } from './api/paths.ts'
import { followCluster, links, nodes } from './live/cluster-state.ts'
import { problemsOf } from './live/problems.ts'
import { Frame } from './parts/frame.tsx'
import { isolateText } from './parts/isolated-text.tsx'
import { followAddress, place } from './place.ts'
import './styles/tokens.css'
import './styles/base.css'
import './styles/parts.css'
import './styles/views.css'
import { withVisibleControls } from './text/direction.ts'
import { EventsView } from './views/events.tsx'
import { LinkView } from './views/link.tsx'
import { LoginView } from './views/login.tsx'
import { MirrorView } from './views/mirror.tsx'
import { MirrorSearch } from './views/mirror-search.tsx'
import { NodesView } from './views/nodes.tsx'
import { Overview } from './views/overview.tsx'

function Page() {
  if (loginWanted.value !== undefined) return <LoginView />
  return (
    <Frame>
      <View />
    </Frame>
  )
}

function View() {
  const at = place.value
  // What is below the cluster can be asked for only once it has told its id.
  if (clusterId.value === undefined) return <Overview />
  switch (at.view) {
    case 'link':
      return <LinkView name={at.link} tab={at.tab} status={at.status} />
    case 'mirror':
      return <MirrorView link={at.link} topic={at.topic} />
    case 'mirrors':
      return <MirrorSearch />
    case 'nodes':
      return <NodesView />
    case 'events':
      return <EventsView />
    default:
      return <Overview />
  }
}

isolateText()
followAddress()
// The browser's back-forward cache would restore a document with the state and the credentials of an earlier user.
addEventListener('pageshow', ({ persisted }) => persisted && location.reload())
void followCluster()
// Tabs beside others show at a glance whether something is wrong.
effect(() => {
  if (loginWanted.value !== undefined) {
    document.title = 'Lockstep'
    return
  }
  const count = problemsOf(links.value ?? [], nodes.value).length
  const at = place.value
  const where = at.view === 'link' ? at.link : at.view === 'mirror' ? at.topic : ''
  document.title = `${count > 0 ? `(${count}) ` : ''}${where === '' ? '' : `${withVisibleControls(where)} · `}Lockstep`
})
render(<Page />, document.body)
