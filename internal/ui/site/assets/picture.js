'use strict'
// A cluster as boxes that play a recorded run, with the story so far below. What comes after the limit is not shown.

const still = matchMedia('(prefers-reduced-motion: reduce)')

// stateOf says how a pod is. A machine that the API has lost still runs its pods, whatever kubectl says of them.
const stateOf = (pod, kind) => {
  const state = pod.status === 'Terminating' ? 'to be deleted' : !pod.ready ? 'not ready' : pod.on > 0 ? 'new' : ''
  return kind === 'dark' ? 'down' : kind === 'lost' && state && state !== 'new' ? `${state}, still runs` : state
}

// probeNames are what readers call the requests of the first page.
const probeNames = {users: 'Users', writes: 'API writes'}

// newPicture draws into an element. If press is given, the machines are buttons that call it with their names.
const newPicture = (host, machines, press) => {
  const requests = make('ul', 'requests'), zones = make('ul', 'zones'), told = make('ol', 'told'), output = make('output', '', '0:00')
  const range = make('input', ''), play = make('button', ''), controls = make('div', 'time', play, range, output)
  const boxes = new Map(machines.map(m => [m.name, make(press ? 'button' : 'div', 'machine')]))
  let film, limit = 0, now = 0, timer = 0, ended = () => {}
  requests.setAttribute('aria-label', 'Requests')
  range.type = 'range'; range.min = 0; range.step = 'any'
  range.setAttribute('aria-label', 'Time')
  play.type = 'button'
  for (const zone of new Set(machines.map(m => m.zone))) {
    const there = machines.filter(m => m.zone === zone).map(m => boxes.get(m.name))
    zones.append(make('li', '', make('h2', '', zone ? `zone ${zone}` : machines.some(m => m.zone) ? 'outside the zones' : 'machines'), ...there))
  }
  for (const [name, box] of press ? boxes : []) {
    box.type = 'button'
    box.addEventListener('click', () => press(name))
  }

  const go = t => {
    now = Math.min(t, limit)
    for (const m of machinesAt(film, now + .1)) {
      const box = boxes.get(m.name), dark = m.kind === 'dark'
      if (!box) continue // pods that wait for a node
      box.className = `machine ${m.kind}`
      box.replaceChildren(make('b', '', m.name), make('span', 'state', m.state), ...m.pods.map(p =>
        make('span', `pod ${dark || !p.ready ? 'not' : ''}`, `${p.workload} ${stateOf(p, m.kind)}`.trim())))
    }
    requests.replaceChildren(...film.probes.map(({name, bars}) => {
      const bad = bars.find(([from, to]) => from <= now && (now < to || to >= film.length))
      return make('li', bad ? 'hurt' : '', `${probeNames[name] ?? name}: `, make('b', '', bad ? bad[3] : 'OK'))
    }))
    range.value = now
    output.textContent = clock(now)
    const story = film.story.slice(1).filter(([at]) => at <= now)
    told.replaceChildren(...story.map(([at, who, lines]) => make('li', '', make('time', '', clock(at)),
      make('div', '', make('b', '', who), ...lines.slice(0, 3).map(([tone, text]) => make('p', tone, text))))))
    told.lastElementChild?.setAttribute('aria-current', 'true')
  }
  const pause = () => {
    clearInterval(timer)
    timer = 0
    play.textContent = 'Play'
    ended()
    ended = () => {}
  }
  // run goes from event to event up to a time: minutes in which nothing happens take no longer than seconds.
  const run = (to = limit) => new Promise(done => {
    pause()
    limit = Math.max(limit, to)
    const stops = [...new Set(film.story.map(entry => entry[0])), to].filter(t => t > now && t <= to)
    ended = done
    if (still.matches) { go(to); return pause() }
    play.textContent = 'Pause'
    timer = setInterval(() => { if (stops.length) go(stops.shift()); if (!stops.length) pause() }, 1100)
  })
  // load shows another film, up to a time.
  const load = (other, from = 0, most = other.length) => {
    pause()
    film = other
    limit = most
    range.max = film.length
    go(from)
  }
  play.addEventListener('click', () => {
    if (timer) return pause()
    if (now >= limit) go(0)
    run()
  })
  range.addEventListener('input', () => { pause(); go(Number(range.value)) })
  host.append(requests, zones, controls, told)
  return {load, go, run, pause, boxes, play, controls, requests, told, range}
}
