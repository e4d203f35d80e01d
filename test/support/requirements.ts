/**
 * What the suites need beside Node, and whether this machine has it; used by the runner's summary and by the suites.
 */
import { spawnSync } from 'node:child_process'
import { globSync } from 'node:fs'

/** True when a missing tool must fail the suites instead of skipping them (set in CI). */
export const requireEverything = process.env['LOCKSTEP_REQUIRE_ALL'] === '1'

const responses = new Map<string, boolean>()

/** Does `command ...args` start and succeed here, and print what is wanted? Asked once per process. */
function runs(command: string, args: readonly string[], wanted = (_printed: string) => true): boolean {
  const key = [command, ...args].join(' ')
  const known = responses.get(key)
  if (known !== undefined) return known
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: 'utf8' })
  const response = status === 0 && wanted(`${stdout}${stderr}`)
  responses.set(key, response)
  return response
}

/** Checks the version that a tool prints after `label`. */
const isAtLeast = (label: string, oldest: string) => (printed: string) =>
  (new RegExp(`${label}\\W?([\\d.]+)`).exec(printed)?.[1] ?? '').localeCompare(oldest, 'en', { numeric: true }) >= 0

/** Java 25 with its compiler, and Maven 3.10: needed for every suite against real Kafka. */
export const hasJava = (): boolean =>
  runs('java', ['-version'], isAtLeast('version ', '25')) &&
  runs('javac', ['-version'], isAtLeast('javac', '25')) &&
  runs('mvn', ['-v'], isAtLeast('Maven', '3.10'))

export const hasKcat = (): boolean => runs('kcat', ['-V'])

/** Python 3.15 with its venv module: confluent-kafka is installed into a folder of its own. */
export const hasPython = (): boolean =>
  runs('python3', ['-c', 'import sys, venv, ensurepip; assert sys.version_info >= (3, 15)'])

/** Prometheus's own tool, in Debian's package prometheus. */
const hasPromtool = (): boolean => runs('promtool', ['--version'])

const CHROMIUMS = ['chromium', 'chromium-browser', 'google-chrome']
const startsHere = (command: string) => runs(command, ['--version'])

/** The command that starts a Chromium here. */
export const chromiumCommand = (): string => {
  const name = CHROMIUMS.find(startsHere) ?? 'chromium'
  return spawnSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).stdout.trim()
}

const hasChromium = (): boolean => CHROMIUMS.some(startsHere)

/** Debian keeps PostgreSQL's server programs off the PATH. */
export const postgresCommand = (name: string): string =>
  globSync(`/usr/lib/postgresql/*/bin/${name}`).sort().at(-1) ?? name

const tools = {
  java: {
    has: hasJava,
    what: 'the suites against real Apache Kafka: Java 25 (java, javac) and Maven 3.10 (mvn) are not on the PATH',
  },
  kcat: { has: hasKcat, what: 'reading and writing with kcat: kcat is not on the PATH' },
  python: {
    has: hasPython,
    what: 'reading and writing with confluent-kafka: python3 (3.15) with the modules venv and ensurepip is not on the PATH',
  },
  kerberos: {
    has: () => runs('sh', ['-c', 'command -v krb5kdc && command -v kadmin.local && command -v kinit']),
    what: 'links with Kerberos: krb5kdc, kadmin.local and kinit of MIT Kerberos are not on the PATH',
  },
  go: {
    has: () => runs('go', ['version'], isAtLeast('go', '1.27')),
    what: "Sarama's admin calls, and franz-go's reader and schema registry: Go 1.27 or newer is not on the PATH",
  },
  namespaces: {
    has: () => runs('unshare', ['--net', '--mount', 'sh', '-c', 'ip link add type veth && nft list ruleset']),
    what: 'hosts behind a firewall: network namespaces need root on Linux, with ip and nft on the PATH',
  },
  containers: {
    has: () => runs('unshare', ['--pid', '--net', '--fork', '--kill-child', '--mount-proc', 'true']),
    what: 'two containers on one volume: PID namespaces need root on Linux, with unshare on the PATH',
  },
  flock: {
    has: () => runs('sh', ['-c', 'command -v flock']),
    what: 'the directory lock of musl systems: flock is not on the PATH',
  },
  tinyproxy: { has: () => runs('tinyproxy', ['-v']), what: 'tunnels through a proxy: tinyproxy is not on the PATH' },
  helm: { has: () => runs('helm', ['version']), what: 'the Helm chart: helm is not on the PATH' },
  zsh: { has: () => runs('zsh', ['--version']), what: 'completion in zsh: zsh is not on the PATH' },
  fish: { has: () => runs('fish', ['--version']), what: 'completion in fish: fish is not on the PATH' },
  promtool: {
    has: hasPromtool,
    what: 'the alerts as Prometheus judges them: promtool is not on the PATH',
  },
  systemd: {
    has: () => runs('systemd-analyze', ['--version']),
    what: "a plan's unit: systemd-analyze is not on the PATH",
  },
  postgres: {
    has: () => runs(postgresCommand('initdb'), ['--version']),
    what: "Debezium: PostgreSQL's initdb is neither on the PATH nor in /usr/lib/postgresql",
  },
  chromium: { has: hasChromium, what: 'the web UI in a browser: chromium is not on the PATH' },
} as const

/** A tool that suites use when it is there. */
export type Tool = keyof typeof tools

/** One line per group of suites that this machine cannot run, with what would make it possible. */
export function missingForSuites(): string[] {
  return Object.values(tools).flatMap(({ has, what }) => (has() ? [] : [what]))
}

/**
 * For the `skip` option of a test: false, or why it cannot run here. With LOCKSTEP_REQUIRE_ALL=1 (or, for Java,
 * LOCKSTEP_REQUIRE_JAVA=1) nothing is skipped and the test fails for want of its tool.
 */
export function skipWithout(...needed: readonly Tool[]): string | false {
  if (requireEverything) return false
  const missing = needed.filter(tool => !tools[tool].has())
  if (missing.length === 0) return false
  if (missing.includes('java') && process.env['LOCKSTEP_REQUIRE_JAVA'] === '1') return false
  return missing.map(tool => tools[tool].what).join('; ')
}
