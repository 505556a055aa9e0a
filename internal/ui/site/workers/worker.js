'use strict'

// This worker runs the engine: ksim compiled to WebAssembly, with a file system that exists only in memory. Its messages
// in both directions are JSON; see assets/engine.js.

const OPEN_FLAGS = {O_WRONLY: 1, O_RDWR: 2, O_CREAT: 64, O_EXCL: 128, O_TRUNC: 512, O_APPEND: 1024, O_DIRECTORY: 65536}
const LAST_STANDARD_DESCRIPTOR = 2

const files = new Map([['/', null]]) // contents by absolute path; null for a folder
const openFiles = new Map() // {path, position, written} by file descriptor
const decoder = new TextDecoder()

function reply(message) {
  postMessage(JSON.stringify(message))
}

// systemError returns an error that Go recognizes by its code, such as ENOENT.
function systemError(code) {
  return Object.assign(new Error(code), {code})
}

// absolutePath turns both a/b.yaml and ./a/b.yaml into /a/b.yaml.
function absolutePath(name) {
  const parts = name.split('/').filter(part => part !== '' && part !== '.')
  return `/${parts.join('/')}`
}

// contentOf returns the content of a file, or null for a folder. It throws if there is neither.
function contentOf(name) {
  const path = absolutePath(name)
  if (files.has(path)) {
    return files.get(path)
  }
  if ([...files.keys()].some(other => other.startsWith(`${path}/`))) {
    return null
  }
  throw systemError('ENOENT')
}

function stat(name) {
  const content = contentOf(name)
  return {
    dev: 1,
    ino: [...files.keys()].indexOf(absolutePath(name)) + 1,
    mode: content ? 0o100644 : 0o040755,
    nlink: 1,
    uid: 0,
    gid: 0,
    rdev: 0,
    size: content?.length ?? 0,
    blksize: 4096,
    blocks: 1,
    atimeMs: 0,
    mtimeMs: 0,
    ctimeMs: 0,
    isDirectory: () => !content,
  }
}

// reportFile sends the page a file that the engine has written, unless it is a temporary one.
function reportFile(path) {
  if (!path.endsWith('.part')) {
    reply({file: {name: path.split('/').at(-1), text: decoder.decode(files.get(path))}})
  }
}

// systemCalls has the file operations that the engine uses, with the names and arguments that they have in Node.js.
const systemCalls = {
  open(name, flags) {
    const path = absolutePath(name)
    if (flags & OPEN_FLAGS.O_EXCL && files.has(path)) {
      throw systemError('EEXIST')
    }
    if (!(flags & OPEN_FLAGS.O_CREAT)) {
      contentOf(path)
    }
    if (flags & OPEN_FLAGS.O_TRUNC || !files.has(path)) {
      files.set(path, new Uint8Array())
    }
    const descriptor = Math.max(LAST_STANDARD_DESCRIPTOR, ...openFiles.keys()) + 1
    openFiles.set(descriptor, {path, position: 0, written: false})
    return descriptor
  },

  read(descriptor, buffer, offset, length, position) {
    const file = openFiles.get(descriptor)
    const start = position ?? file.position
    const bytes = files.get(file.path).subarray(start, start + length)
    buffer.set(bytes, offset)
    if (position === null) {
      file.position += bytes.length
    }
    return bytes.length
  },

  write(descriptor, buffer, offset, length) {
    const bytes = buffer.subarray(offset, offset + length)
    if (descriptor <= LAST_STANDARD_DESCRIPTOR) {
      console.log(decoder.decode(bytes))
      return length
    }
    const file = openFiles.get(descriptor)
    const before = files.get(file.path)
    const after = new Uint8Array(Math.max(before.length, file.position + length))
    after.set(before)
    after.set(bytes, file.position)
    files.set(file.path, after)
    file.position += length
    file.written = true
    return length
  },

  close(descriptor) {
    const file = openFiles.get(descriptor)
    openFiles.delete(descriptor)
    if (file.written) {
      reportFile(file.path)
    }
  },

  rename(from, to) {
    files.set(absolutePath(to), contentOf(from))
    files.delete(absolutePath(from))
    reportFile(absolutePath(to))
  },

  unlink(name) {
    contentOf(name)
    files.delete(absolutePath(name))
  },

  stat,
  lstat: stat,
  fstat: descriptor => stat(openFiles.get(descriptor).path),
  fsync() {},
}

// callWithCallback makes a system call as Go does: the last argument is a function that gets the error or the result.
function callWithCallback(name, ...args) {
  const callback = args.pop()
  if (!systemCalls[name]) {
    callback(systemError('ENOSYS'))
    return
  }
  let result
  try {
    result = systemCalls[name](...args)
  } catch (error) {
    callback(error)
    return
  }
  callback(null, result)
}

// Go expects these two objects of Node.js.
const synchronousMembers = {
  constants: OPEN_FLAGS,
  writeSync: (descriptor, bytes) => systemCalls.write(descriptor, bytes, 0, bytes.length),
}
globalThis.fs = new Proxy(synchronousMembers, {
  get: (members, name) => members[name] ?? callWithCallback.bind(null, name),
})
globalThis.process = {
  pid: 1,
  ppid: 0,
  cwd: () => '/',
  umask: () => 0,
  getuid: () => 0,
  getgid: () => 0,
  geteuid: () => 0,
  getegid: () => 0,
  getgroups: () => [],
}

// reportProgress returns a stream that passes its data on, and tells the page how much of the total has passed.
function reportProgress(total) {
  let received = 0
  return new TransformStream({
    transform(chunk, controller) {
      received += chunk.length
      reply({progress: total ? Math.min(received / total, 1) : 0})
      controller.enqueue(chunk)
    },
  })
}

// runEngine loads the engine and runs it. It returns only if the engine fails.
async function runEngine() {
  importScripts('wasm_exec.js')
  const response = await fetch('engine.data')
  if (!response.ok) {
    throw new Error(`the server answered with status ${response.status}`)
  }
  const program = response.body
    .pipeThrough(reportProgress(Number(response.headers.get('Content-Length'))))
    .pipeThrough(new DecompressionStream('gzip'))
  const go = new Go()
  const module = new Response(program, {headers: {'Content-Type': 'application/wasm'}})
  const {instance} = await WebAssembly.instantiateStreaming(module, go.importObject)
  await go.run(instance)
}

runEngine().then(
  () => reply({crash: 'ksim has stopped. The browser may have run out of memory.'}),
  error => reply({crash: `ksim could not be loaded: ${error.message}`}),
)
