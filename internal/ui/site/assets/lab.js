'use strict'
// The cockpit on a page: ksim itself, run by a worker that is loaded when the reader asks for it.

const names = {ArrowUp: 'up', ArrowDown: 'down', ArrowLeft: 'left', ArrowRight: 'right', PageUp: 'pageup', PageDown: 'pagedown',
  Escape: 'esc', Enter: 'enter', Tab: 'tab', Backspace: 'backspace', Delete: 'delete', Home: 'home', End: 'end'}

// newLab makes a place for the cockpit of a moment. changed is told the link of what is shown and, in a drill, what was typed.
const newLab = (host, moment, changed = () => {}) => {
  const {engine} = host.dataset, prompts = host.closest('[data-prompt]') // here, most readers type commands
  const screen = host.querySelector('.cockpit'), state = make('p', 'state')
  const begin = make('button', '', 'Start the cockpit'), form = make('form', 'command'), saved = make('ul', 'saved')
  const buttons = make('div', 'keys')
  const typed = make('input'), label = make('label', '', 'Command ')
  let send = null, live = false, leaving = false
  const lines = [...screen.children] // a picture of what will be there

  const size = () => {
    if (!lines.length) screen.append(lines[0] = make('div'))
    const one = make('span', 'measure', 'x'.repeat(100))
    screen.append(one)
    const {width} = one.getBoundingClientRect()
    one.remove()
    const columns = Math.max(40, Math.min(200, Math.floor(screen.clientWidth / width * 100)))
    const around = host.offsetHeight - screen.offsetHeight + 40 // what is to be seen with the screen, and its edges
    const rows = Math.max(16, Math.min(60, Math.floor((innerHeight - around) / lines[0].offsetHeight)))
    while (lines.length > rows) lines.pop().remove()
    while (lines.length < rows) {
      lines.push(make('div'))
      screen.append(lines.at(-1))
    }
    send({size: [columns, rows]})
  }

  const told = {
    loaded: part => { state.textContent = loading(part) },
    ready() {
      state.textContent = 'Starting the cluster ...'
      form.hidden = buttons.hidden = false
      size()
      host.scrollIntoView()
      send(moment)
    },
    lines(changes) {
      if (!live && prompts) typed.focus({preventScroll: true})
      live = true
      state.textContent = ''
      for (const [y, pieces] of Object.entries(changes)) {
        lines[y]?.replaceChildren(...pieces.map(([tone, text]) => tone ? make('span', `tone-${tone}`, text) : text))
      }
    },
    link: (link, {typed}) => changed(link, typed),
    grade({score, max}) {
      mark(`drill ${host.closest('[data-drill]')?.dataset.drill}`, score, max)
      tellParent({ksim: 'grade', score, max})
      document.getElementById('next')?.removeAttribute('hidden')
    },
    copied: text => navigator.clipboard?.writeText(text),
    file(name, {text}) {
      if (moment.files[name] === text) return
      if (moment.exam && text.startsWith('ksim: 1\ndrill: ')) {
        changed(moment.open, text, true)
        const back = make('a', '', 'Back to the exam'), item = make('li')
        back.href = `../../exam/index.html?${new URLSearchParams({student: moment.student})}`
        item.append('What you typed is kept for the exam. ', back)
        return saved.replaceChildren(item)
      }
      const link = make('a', '', `Download ${name}`)
      link.href = URL.createObjectURL(new Blob([text], {type: 'application/yaml'}))
      link.download = name
      const item = make('li')
      item.append(link)
      saved.replaceChildren(...[...saved.children].filter(old => old.textContent !== link.textContent), item)
    },
    wrong: why => live ? state.textContent = why : state.replaceChildren(`${why} `, begin),
    left() {
      state.textContent = 'You have left the cockpit. '
      state.append(begin)
    },
  }

  begin.type = 'button'
  begin.addEventListener('click', () => {
    screen.focus()
    if (send) return send(moment)
    state.textContent = loading(0)
    send = newEngine(engine, told)
  })

  form.hidden = buttons.hidden = true
  for (const [key, says] of [['up', 'Up'], ['down', 'Down'], [' ', 'Play or stop'], ['[', 'Back'], [']', 'Next event'], ['b', 'Break'], ['u', 'Undo'], ['w', 'Why'], ['esc', 'Close'], ['?', 'Keys']]) {
    if (key === 'w' && host.closest('[data-drill]')) continue // the cause is to be found
    const button = make('button', '', says)
    button.type = 'button'
    button.addEventListener('click', () => send({key}))
    buttons.append(button)
  }
  screen.tabIndex = 0
  screen.setAttribute('role', 'application')
  screen.setAttribute('aria-label', 'Cockpit. Press ? for its keys. Escape, then Tab, leaves it.')
  screen.addEventListener('keydown', event => {
    const {key, ctrlKey, metaKey, altKey} = event
    if (metaKey || altKey || !send || key === 'Tab' && leaving) return
    if (prompts && !ctrlKey && /^[a-z]$/i.test(key)) return typed.focus() // which gets the letter
    leaving = key === 'Escape'
    const name = ctrlKey ? 'acdeklnpru'.includes(key) && !getSelection().toString() && `ctrl-${key}` :
      key.length === 1 ? key : names[key]
    if (!name) return
    event.preventDefault()
    send({key: name})
  })
  screen.addEventListener('paste', event => send?.({text: event.clipboardData.getData('text')}))
  const at = event => {
    const box = screen.getBoundingClientRect(), line = lines[0].getBoundingClientRect()
    const column = make('span', 'measure', 'x'.repeat(100))
    screen.append(column)
    const {width} = column.getBoundingClientRect()
    column.remove()
    return {x: Math.floor((event.clientX - box.left) / width * 100), y: Math.floor((event.clientY - line.top) / line.height)}
  }
  screen.addEventListener('click', event => {
    if (!send) begin.click()
    else if (!getSelection().toString()) send({mouse: at(event)})
  })
  screen.addEventListener('wheel', event => {
    if (!live) return
    event.preventDefault()
    send({mouse: {...at(event), wheel: event.deltaY < 0 ? 'up' : 'down'}})
  }, {passive: false})

  typed.setAttribute('autocapitalize', 'off')
  typed.autocomplete = 'off'
  typed.spellcheck = false
  label.append(typed)
  form.append(label, make('button', '', 'Run'), ...document.querySelectorAll('#left[data-minutes]')) // an exam's time stays in sight
  form.addEventListener('submit', event => {
    event.preventDefault()
    if (typed.value.trim()) send({run: typed.value})
    typed.value = ''
  })
  addEventListener('resize', () => { if (live) size() })
  state.setAttribute('role', 'status')
  state.append(begin, ` This loads ksim (${host.dataset.size} MB) and runs it in this page.`)
  host.prepend(state)
  host.append(buttons, form, saved)
  return {start: () => begin.click(), open(asked) { moment = asked; begin.click() }}
}

// keeperOf keeps what was typed in a drill, so that a reader who leaves the page can go on later.
const keeperOf = (drill, {student, exam}) => {
  if (exam) {
    const {kept, keep} = takes(exam, student), add = (part, value) => ({[part]: {...kept[part], [drill]: value}})
    return {link: kept.links[drill], keep: (link, text, done) => keep(
      {ended: Date.now(), ...add('drills', text), ...done ? add('done', true) : add('links', link)})}
  }
  const key = `ksim drill ${drill} ${student}`
  return {link: sessionStorage.getItem(key), keep: link => sessionStorage.setItem(key, link)}
}

// A page has one cockpit: of its own scenario, or of the moment that its address names.
const place = document.querySelector('.lab')
if (place) {
  const {open, first, files} = place.dataset, address = new URLSearchParams(location.search)
  const asked = () => document.querySelector(':target') ? '' : decodeURIComponent(location.hash.slice(1))
  const wanted = () => ({open: open ?? (asked() || first), student: address.get('student') ?? '', exam: address.get('exam') ?? '',
    files: JSON.parse(files ?? '{}')})
  const drill = place.closest('[data-drill]')?.dataset.drill, keeper = drill && keeperOf(drill, wanted())
  if (!open && asked() || keeper?.link || address.has('student')) { // the picture is of another cluster
    const what = open ? 'your cluster' : asked()
    place.querySelector('.cockpit').replaceChildren(make('div', '', ` The cockpit will show ${what} here.`))
  }
  const lab = newLab(place, {...wanted(), ...keeper?.link && {open: keeper.link}}, (link, text, done) => {
    if (!open) history.replaceState(null, '', `#${encodeURI(link)}`)
    else if (text) keeper?.keep(link, text, done)
  })
  if (keeper?.link) {
    const anew = make('button', '', 'Begin anew')
    anew.addEventListener('click', () => { anew.remove(); lab.open(wanted()) })
    place.querySelector('.state').append(' You can go on where you stopped. ', anew)
  }
  addEventListener('hashchange', () => { if (!open && asked()) lab.open(wanted()) })
  const again = document.querySelector('.again') // parameters of the scenario
  again?.addEventListener('submit', event => {
    event.preventDefault()
    const set = [...new FormData(again)].map(([name, value]) => `${name}=${value.replace(/[%&]/g, encodeURIComponent)}`)
    lab.open({...wanted(), open: `${open}?${set.join('&')}`})
  })
}
