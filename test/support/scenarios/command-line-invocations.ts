// Every command of the command line once, in an order in which each has something to do; used by the suite of the
// command line.

/** One invocation and what it must do. */
export interface Invocation {
  readonly args: string
  /** Default 0. */
  readonly status?: number
  /** Of standard output, or of standard error where the invocation fails. */
  readonly says: RegExp
  /** Typed on standard input. */
  readonly input?: string
  /** Tried again until it does and says that: something else has to come first. */
  readonly later?: boolean
}

const invocation = (args: string, says: RegExp, more: Partial<Invocation> = {}): Invocation => ({ args, says, ...more })

/** The link and its properties, and topics of the source before there are mirrors. */
export const linkInvocations = (bootstrap: string, clusterId: string): readonly Invocation[] => {
  const there = `--source-bootstrap-server ${bootstrap}`
  return [
    invocation(`link preflight west ${there}`, /The link can be created/),
    invocation('link preflight --source-bootstrap-server 127.0.0.1:1', /checks? failed/, { status: 1 }),
    invocation(
      `link create west ${there} --dry-run`,
      /^\[DRY RUN\] Created cluster link "west" with configs:\n"bootstrap/,
    ),
    invocation('link describe west', /^Error: The cluster link doesn't exist: 'west'\.\n$/, { status: 1 }),
    invocation(
      `link create west ${there} --source-cluster ${clusterId} --config metadata.max.age.ms=1000`,
      /^Created cluster link "west" with configs:\n"bootstrap.servers"=".*"\n"link.mode"="DESTINATION"\n"metadata/,
    ),
    invocation(`link create west ${there}`, /^Error: .*already exists/, { status: 1 }),
    invocation(`link create copies ${there} --config link.prefix=copy.`, /"cluster\.link\.prefix"="copy\."/),
    invocation('link list', new RegExp(`^Name +ID .*\\n[^]*west +\\S{22} +${clusterId} +ACTIVE`)),
    invocation('link list --include-topics -o json', /^\[\]\n$/),
    invocation('link describe west', /State +ACTIVE/),
    invocation('link configuration list west', /dest\.cluster\.id +\S{22} +true +true/),
    invocation('link configuration update west --config acl.sync.ms=7000', /^Updated cluster link "west"\.\n$/),
    invocation('link update west --reset acl.sync.ms --dry-run', /^\[DRY RUN\] Would update/),
    invocation('link task list west', /ConsumerOffsetSync +\S+/),
    invocation('link task run west TopicConfigsSync', /was started/),
    invocation('link source-topics west --not-mirrored', /orders/),
    invocation('explain orders --link west', /Topic "orders" over link "west": /),
  ]
}

/** Mirrors of `orders`, `payments` and `returns`, whose records are there already. */
export const mirrorInvocations: readonly Invocation[] = [
  invocation('mirror create orders --link west', /^Created mirror topic "orders"\.\n$/),
  invocation('mirror create payments --link west --replication-factor 1', /^Created/),
  invocation('mirror create copy.returns --source-topic returns --link copies', /^Created/),
  invocation('mirror create orders --link west', /^Error: .*already exists/, { status: 1 }),
  invocation('mirror list --link copies', /copies +copy\.returns +ACTIVE.* returns\n/),
  invocation('mirror list --mirror-status stopped', /^No mirror topics\.\n$/),
  invocation(
    'mirror describe orders --link west',
    /orders +orders +ACTIVE +NO_ERROR +[\d-]+ [\d:]+ +1 +0 +\d+ +[\d.]+ m?s\n/,
    {
      later: true,
    },
  ),
  invocation('explain orders --mirror --link west', /Condition/),
  invocation('mirror pause orders nothing --link west', /^Error: 1 of 2 topics was refused\n$/, { status: 3 }),
  invocation('mirror history orders --link west', /PAUSED +ACTIVE +pause/),
  invocation('mirror resume orders --link west', /orders/),
  invocation('mirror update orders --config compression.type=producer --link west', /^Updated topic "orders"/),
  invocation('verify orders payments --link west', /Source and mirror are equal: \d+ offsets/, { later: true }),
  invocation('verify nothing --link west', /^Error: /, { status: 1 }),
  invocation('top --once', /^LINK +TOPIC +PARTS +STATUS +LAG +TIME +RECORDS\/S +BYTES\/S\n/),
  invocation('events --after 0 --type state --max 1 -o json', /^\{("id":"[^"]+",)?"type":"(state|missed)"/),
  invocation('group list --link west', /^No groups\.\n$/),
  invocation('group adopt nobody --link west', /^Error: /, { status: 1 }),
  invocation('group move nobody --link west', /^Error: .*nobody/, { status: 1 }),
  invocation('context create east --url http://127.0.0.1:1', /^Created context "east"/),
  invocation('context use east', /east/),
  invocation('context list', /east.*127\.0\.0\.1:1/),
  invocation('link list --context east', /127\.0\.0\.1:1\b/, { status: 4 }),
  invocation('context delete east', /east/),
  invocation('acl list --link west', /^No ACLs\.\n$/),
  invocation('acl restore --link west', /^The link has deleted no ACLs\.\n$/),
  invocation('schema list --link west', /^The link does not sync schemas\./),
  invocation('drill --link west -o json', /"mirror_topics": \[\s+"orders",\s+"payments"\s+\]/, { later: true }),
  invocation('status --link west', /^Link +west \(one-way, so it has no failback\)\nProtected +YES\n/, { later: true }),
  invocation('failover --link west --dry-run', /^Would fail over 2 of 2 topics/),
  invocation('switchover --link west --force', /^Error: link "west" is one-way/, { status: 1 }),
  invocation('failback --link west --force', /^Error: link "west" is one-way/, { status: 1 }),
  invocation('cutover --link west --dry-run', /Ready to cut over 2 topics/, { later: true }),
  invocation('mirror promote orders --link west --dry-run', /orders/),
  invocation('mirror promote orders --link west --wait=110s --accept SOURCE_WRITES', /orders/),
  invocation('mirror state-transition-error list orders --link west', /^There are no errors\.\n$/),
  invocation('mirror failover --pattern pay.* --link west --wait=110s', /payments +0 +/),
  invocation('mirror failover-report --link west', /^Failed over 1 topic of link "west"/),
  invocation('failover --link west --force', /^Already failed over 1 topic/),
  invocation('mirror failover payments --link west', /^Error: 1 of 1 topic was refused/, { status: 1 }),
  invocation('mirror reverse-and-start orders --link west', /^Error: 1 of 1 topic was refused\n$/, { status: 1 }),
  invocation('mirror reverse-and-pause orders --link west', /^Error: 1 of 1 topic was refused\n$/, { status: 1 }),
  invocation('mirror truncate-and-restore orders --link west', /^Error: /, { status: 1 }),
]

/** Groups, topics, nodes, what asks no node; then everything is removed. */
export const otherInvocations: readonly Invocation[] = [
  invocation('consumer-group list', /readers/),
  invocation('consumer-group lag readers', /orders +0 +\d+ +\d+ +\d+/),
  invocation('topic create plain --partitions 3', /^Created topic "plain"\.\n$/),
  invocation('topic list', /plain +\S{22} +3 +1 +false/),
  invocation('topic update plain --config retention.ms=3600000', /^Updated topic "plain"/),
  invocation('topic describe plain', /retention\.ms +3600000/),
  invocation('topic update plain --config nonsense=1', /^Error: /, { status: 1 }),
  invocation('topic delete plain', /^Deleted topic "plain"\.\n$/),
  invocation('node list', /1 +STANDALONE +\S+ +HEALTHY/),
  invocation('node placement', /^No partitions are misplaced\.\n$/),
  invocation('mirror move copy.returns --to 1 --link copies', /^Error: this node is standalone/, { status: 1 }),
  invocation('node drain 1', /^Error: node 1 is standalone/, { status: 1 }),
  invocation('node unregister 1', /^Error: node 1 is standalone/, { status: 1 }),
  invocation(
    'link reset-secret-key',
    /^The cluster already uses secret key \w{8}\.\nNo link property has to be set again\.\n$/,
  ),
  invocation('export --link copies', /^links:\n {2}- name: copies\n/),
  invocation('apply -f -', /^No changes\.\n$/, { input: 'links: [{ name: absent, state: deleted }]' }),
  invocation('import mirror-maker src/cli/mirror-maker/fakes/strimzi.yaml', /^links:\n {2}- name: west\n/m),
  invocation('user hash alice', /^alice: \S+\n$/, { input: 'secret\n' }),
  invocation('tail read src/cli/fakes/cut-off.log', /cut-off\.log +10 +\S+ \S+ +aborted +c +paid/),
  invocation('completion bash', /complete -F _lockstep/),
  invocation('completion zsh', /#compdef lockstep/),
  invocation('completion fish', /complete -c lockstep/),
  invocation('link delete copies', /^Error: /, { status: 1 }),
  invocation('link delete copies --fail-over-mirrors --force', /failed over: copy\.returns/),
  invocation(
    'link delete west nothing',
    /Error: The cluster link doesn't exist: 'nothing'\.\nError: 1 of 2 links were not deleted\n$/,
    {
      status: 3,
    },
  ),
]
