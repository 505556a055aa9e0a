'use strict'
// The worker runs the engine: ksim as WebAssembly, with files that are only in its memory. What both say is JSON.

const files = new Map([['/', null]]), opened = new Map(), decoder = new TextDecoder()
const say = told => postMessage(JSON.stringify(told))
const failure = code => Object.assign(new Error(code), {code})
const constants = {O_WRONLY: 1, O_RDWR: 2, O_CREAT: 64, O_EXCL: 128, O_TRUNC: 512, O_APPEND: 1024, O_DIRECTORY: 65536}

// place is where a file lies: ./a/b.yaml and a/b.yaml are /a/b.yaml.
const place = path => `/${path}`.replace(/\/\.?(?=\/|$)/g, '') || '/'

const content = path => {
  const at = place(path)
  if (files.has(at)) return files.get(at)
  if ([...files.keys()].some(name => name.startsWith(`${at}/`))) return null // a folder
  throw failure('ENOENT')
}

const about = path => {
  const data = content(path)
  return {dev: 1, ino: [...files.keys()].indexOf(place(path)) + 1, mode: data ? 0o100644 : 0o040755, nlink: 1, uid: 0, gid: 0, rdev: 0,
    size: data?.length ?? 0, blksize: 4096, blocks: 1, atimeMs: 0, mtimeMs: 0, ctimeMs: 0, isDirectory: () => !data}
}

// kept tells the page of a file that is complete.
const kept = path => { if (!path.endsWith('.part')) say({file: path.replace(/^.*\//, ''), text: decoder.decode(files.get(path))}) }

const calls = {
  open(name, flags) {
    const path = place(name)
    if (flags & constants.O_EXCL && files.has(path)) throw failure('EEXIST')
    if (!(flags & constants.O_CREAT)) content(path)
    if (flags & constants.O_TRUNC || !files.has(path)) files.set(path, new Uint8Array())
    const fd = Math.max(2, ...opened.keys()) + 1
    opened.set(fd, {path, at: 0, written: false})
    return fd
  },
  read(fd, into, offset, length, position) {
    const file = opened.get(fd), from = position ?? file.at, part = files.get(file.path).subarray(from, from + length)
    into.set(part, offset)
    if (position === null) file.at += part.length
    return part.length
  },
  write(fd, from, offset, length) {
    const file = opened.get(fd)
    if (!file) return console.log(decoder.decode(from.subarray(offset, offset + length))), length
    const old = files.get(file.path), all = new Uint8Array(Math.max(old.length, file.at + length))
    all.set(old)
    all.set(from.subarray(offset, offset + length), file.at)
    files.set(file.path, all)
    file.at += length
    file.written = true
    return length
  },
  close(fd) {
    const {path, written} = opened.get(fd)
    opened.delete(fd)
    if (written) kept(path)
  },
  rename(from, to) {
    files.set(place(to), content(from))
    files.delete(place(from))
    kept(place(to))
  },
  unlink(path) {
    content(path)
    files.delete(place(path))
  },
  stat: about, lstat: about, fstat: fd => about(opened.get(fd).path), fsync() {},
}

// Go calls these as Node.js has them: the last argument is told the error or the result.
globalThis.fs = new Proxy({constants, writeSync: (fd, data) => calls.write(fd, data, 0, data.length)}, {
  get: (own, name) => own[name] ?? ((...given) => {
    const back = given.pop()
    let result
    try {
      if (!calls[name]) throw failure('ENOSYS')
      result = calls[name](...given)
    } catch (error) {
      return back(error)
    }
    back(null, result)
  }),
})
globalThis.process = {pid: 1, ppid: 0, cwd: () => '/', umask: () => 0, getuid: () => 0, getgid: () => 0, geteuid: () => 0,
  getegid: () => 0, getgroups: () => []}

const start = async () => {
  importScripts('wasm_exec.js')
  const answer = await fetch('engine.data'), size = Number(answer.headers.get('Content-Length'))
  if (!answer.ok) throw new Error(`the engine cannot be loaded: ${answer.status}`)
  let got = 0
  const counted = new TransformStream({transform(part, on) {
    got += part.length
    say({loaded: size ? got / size : 0})
    on.enqueue(part)
  }})
  const program = answer.body.pipeThrough(counted).pipeThrough(new DecompressionStream('gzip')), go = new Go()
  const {instance} = await WebAssembly.instantiateStreaming(
    new Response(program, {headers: {'Content-Type': 'application/wasm'}}), go.importObject)
  await go.run(instance)
}
start().catch(error => say({wrong: error.message, over: true}))
