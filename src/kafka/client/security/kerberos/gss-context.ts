/**
 * A security context of the system's MIT Kerberos library, through its GSS-API (RFC 2744). The calls block, and the
 * library's memory is never released, so only the short-lived Kerberos worker may load this file.
 */
import koffi from 'koffi'

export interface GssNames {
  /** The client principal. Undefined selects the default principal of the ticket cache. */
  readonly principal: string | undefined
  /** `service@host` */
  readonly service: string
}

interface GssBuffer {
  length: number
  value: unknown
}

const LIBRARY = 'libgssapi_krb5.so.2'
const CONTINUE_NEEDED = 1
const ERROR_BITS = 0xffff0000
const USAGE_INITIATE = 1
const FLAG_MUTUAL = 2
const FLAG_SEQUENCE = 8
const FLAG_INTEGRITY = 32
const STATUS_MAJOR = 1
const STATUS_MINOR = 2

function loadLibrary(): ReturnType<typeof koffi.load> {
  try {
    return koffi.load(LIBRARY)
  } catch {
    throw new Error(`Kerberos needs ${LIBRARY}. Install libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (RHEL, Alpine)`)
  }
}

const library = loadLibrary()
koffi.struct('buffer', { length: 'size_t', value: 'void *' })

const displayStatus = library.func(
  'uint32 gss_display_status(_Out_ uint32 *, uint32 status, int type, void *mech, _Inout_ uint32 *, _Out_ buffer *)',
)

/** Binds a function. The binding supplies the minor status argument, throws on errors and returns the major status. */
function bind(name: string, parameters: string): (...values: unknown[]) => number {
  const call = library.func(`uint32 ${name}(_Out_ uint32 *minor, ${parameters})`)
  return (...values) => {
    const minor: [number] = [0]
    const major: number = call(minor, ...values)
    if ((major & ERROR_BITS) === 0) return major
    const [status, type] = minor[0] === 0 ? [major, STATUS_MAJOR] : [minor[0], STATUS_MINOR]
    throw new Error(outputOf(text => displayStatus([0], status, type, null, [0], text)).toString())
  }
}

const importName = bind('gss_import_name', 'buffer *text, void *type, _Out_ void **name')
const acquireCredential = bind(
  'gss_acquire_cred',
  'void *name, uint32 time, void *mechs, int usage, _Out_ void **credential, void *actualMechs, void *actualTime',
)
const initContext = bind(
  'gss_init_sec_context',
  'void *credential, _Inout_ void **context, void *target, void *mech, uint32 flags, uint32 time, void *bindings, ' +
    'buffer *input, void *actualMech, _Out_ buffer *output, void *actualFlags, void *actualTime',
)
const wrap = bind(
  'gss_wrap',
  'void *context, int encrypt, uint32 qop, buffer *input, void *state, _Out_ buffer *output',
)
const unwrap = bind('gss_unwrap', 'void *context, buffer *input, _Out_ buffer *output, void *state, void *qop')

/** The value of a pointer that the library exports. */
const constant = (name: string): unknown => koffi.decode(library.symbol(name), 'void *')

const inputOf = (bytes: Buffer): GssBuffer => ({ length: bytes.length, value: bytes })

function outputOf(fill: (output: GssBuffer) => void): Buffer {
  const output: GssBuffer = { length: 0, value: null }
  fill(output)
  return output.length === 0 ? Buffer.alloc(0) : Buffer.from(koffi.decode(output.value, 'uint8', output.length))
}

function nameOf(text: string, type: 'GSS_KRB5_NT_PRINCIPAL_NAME' | 'GSS_C_NT_HOSTBASED_SERVICE'): unknown {
  const name: [unknown] = [null]
  importName(inputOf(Buffer.from(text)), constant(type), name)
  return name[0]
}

export class GssContext {
  /** True once the broker has proved its identity. */
  isEstablished = false
  readonly #credential: [unknown] = [null]
  readonly #context: [unknown] = [null]
  readonly #target: unknown

  constructor({ principal, service }: GssNames) {
    const client = principal === undefined ? null : nameOf(principal, 'GSS_KRB5_NT_PRINCIPAL_NAME')
    acquireCredential(client, 0, constant('gss_mech_set_krb5'), USAGE_INITIATE, this.#credential, null, null)
    this.#target = nameOf(service, 'GSS_C_NT_HOSTBASED_SERVICE')
  }

  /** Takes the broker's token, which is empty at first, and returns the next token to send. */
  step(token: Buffer): Buffer {
    const parties = [this.#credential[0], this.#context, this.#target, constant('gss_mech_krb5')]
    const flags = FLAG_MUTUAL | FLAG_SEQUENCE | FLAG_INTEGRITY
    return outputOf(output => {
      const status = initContext(...parties, flags, 0, null, inputOf(token), null, output, null, null)
      this.isEstablished = (status & CONTINUE_NEEDED) === 0
    })
  }

  wrap(message: Buffer): Buffer {
    return outputOf(output => wrap(this.#context[0], 0, 0, inputOf(message), null, output))
  }

  unwrap(token: Buffer): Buffer {
    return outputOf(output => unwrap(this.#context[0], inputOf(token), output, null, null))
  }
}
