'use strict'
// The script draws the timeline of each run from the data beside it, and adds a control for the time, which shows the
// cluster as it was then and marks the entry of the story. All text comes in as text: no name can become markup.

const make = (tag, name, ...content) => {
  const element = document.createElement(tag)
  element.className = name
  element.append(...content)
  return element
}

// at returns what held at a time: the last of the moments until then.
const at = (moments, t) => (moments ?? []).findLast(m => m[0] <= t) ?? []

const clock = t => {
  const two = n => String(Math.floor(n)).padStart(2, '0')
  return (t < 3600 ? Math.floor(t / 60) : Math.floor(t / 3600) + ':' + two(t / 60 % 60)) + ':' + two(t % 60)
}

const short = {'kube-controller-manager': 'controller manager', 'kube-scheduler': 'scheduler'}

// fold joins what is the same but for its name: [[key, items], ...] in the order of the first of each.
const fold = (items, key) => [...Map.groupBy(items, key)]

// podsOf says what pods are: one a line, or how many of a workload where there are too many.
const podsOf = pods => {
  const state = p => p.status + (p.ready || p.status !== 'Running' ? '' : ', not ready')
  const groups = fold(pods, p => pods.length > 8 ? p.workload + state(p) : p.name)
  return groups.map(([, [p, ...more]]) => make('li', `hue${p.hue ?? 0} ${p.ready || p.status === 'Completed' ? '' : 'not'}`,
    make('b', '', more.length ? `${more.length + 1} ${p.workload} pods` : p.name), ' ' + state(p)))
}

// machinesAt returns the machines of a film with their state and pods at a time.
const machinesAt = (film, t) => {
  const pods = film.pods.filter(p => p.is[0]?.[0] <= t && !(p.gone <= t)).map(p => {
    const [, status, ready] = at(p.is, t)
    return {...p, status, ready, node: p.on <= t ? p.node : ''}
  }).filter(p => !p.system || !p.ready && p.status !== 'Completed')
  const on = Map.groupBy(pods, p => p.node)
  const machines = film.machines.map(m => {
    const off = at(m.power, t)[1] === 'down', ready = m.ready && at(m.ready, t)[1]
    const node = ready === 'True' ? 'Ready' : ready === 'Deleted' ? 'not in the API' : ready && 'NotReady'
    const cordoned = node && ready !== 'Deleted' && at(m.cordon, t)[1] && 'SchedulingDisabled'
    const leads = Object.keys(film.leaders).filter(c => at(film.leaders[c], t)[1]?.split(' ').includes(m.name))
    const state = [off && 'no power', off && node === 'Ready' ? 'the API still says Ready' : node, cordoned,
      leads.map(c => c === 'etcd' ? 'etcd leader' : 'active ' + (short[c] ?? c)).join(', ')].filter(Boolean).join('; ')
    return {...m, state: state || m.does || 'on', kind: off ? 'dark' : !node || node === 'Ready' ? '' : 'lost', pods: on.get(m.name) ?? []}
  })
  const waiting = on.get('') ?? []
  return waiting.length ? [...machines, {name: 'no node yet', state: '', kind: 'lost', pods: waiting}] : machines
}

const show = (panel, film, t) => {
  const machines = machinesAt(film, t)
  const like = m => m.state + m.zone + m.pods.map(p => p.workload + p.status + p.ready).sort()
  const leaders = Object.keys(film.leaders).map(c => {
    const leader = at(film.leaders[c], t)[1]
    return make('span', leader ? '' : 'none', `${short[c] ?? c}: `, make('b', '', leader || 'no leader'))
  })
  panel.replaceChildren(make('h2', '', `The cluster at ${clock(t)}`), make('p', 'leaders', ...leaders),
    make('ul', 'machines', ...fold(machines, m => machines.length > 16 ? like(m) : m.name).map(([, all]) => {
      const [m] = all, names = all.length > 2 ? `${m.name} … ${all.at(-1).name}` : all.map(m => m.name).join(', ')
      const note = (all.length > 2 ? `${all.length} machines ` : '') + (m.zone ? `zone ${m.zone}` : '')
      return make('li', m.kind, make('h3', '', names, ' ', make('small', '', note)), make('p', '', m.state),
        make('ul', '', ...podsOf(all.flatMap(m => m.pods))))
    })))
}

// The timeline: lanes below each other, time to the right. A bar has from, to, kind, text and title.

const placed = (bar, length) => {
  const i = make('i', [bar.kind, bar.hue && `hue${bar.hue}`, bar.end && 'end'].filter(Boolean).join(' '), bar.text ?? '')
  i.style.left = 100 * bar.from / length + '%'
  i.style.width = 100 * (bar.to - bar.from) / length + '%'
  if (bar.title) i.title = bar.title
  return i
}

// fitting shortens a text to the words that have room on a part of the timeline.
const fitting = (text, part) => {
  const letters = 88, words = (text ?? '').split(' ') // chosen: so many stand side by side on a screen of 1280 pixels
  while (words.join(' ').length > part * letters - 1 && words.length) words.pop()
  return words.join(' ')
}

// rowOf draws bars side by side. Names of pods have room.
const rowOf = (bars, length) => make('div', 'row', ...bars.map(bar => {
  const next = Math.min(length, ...bars.filter(b => b.from > bar.from).map(b => b.from))
  return placed({...bar, text: bar.kind === 'name' ? bar.text : fitting(bar.text, (next - bar.from) / length)}, length)
}))

// spans returns the bars of a thing's states, without those that describe gives no kind.
const spans = (film, name, moments, describe) => (moments ?? []).map(([from, state], i) => {
  const bar = {from, to: Math.min(moments[i + 1]?.[0] ?? film.length, film.length), ...describe(state)}
  return {...bar, title: `${name}: ${bar.text} from ${clock(bar.from)} to ${clock(bar.to)}`}
}).filter(b => b.kind && b.to > b.from)

const lane = (name, note, rows, ...more) => make('div', 'lane', make('span', 'name', name, ' ', make('small', '', note)),
  make('div', 'rows', ...rows.length ? rows : [make('div', 'row')], ...more.filter(Boolean).map(text => make('p', '', text))))

// podBars draws what a pod was from one moment to the next.
const podBars = (film, p) => {
  let ending = false
  const bars = []
  for (const [i, [t, status, ready]] of p.is.entries()) {
    ending ||= status === 'Terminating'
    const kind = ending ? 'deleting' : status === 'Completed' ? 'done' : ready ? 'ready' : 'unready'
    const from = Math.max(t, p.on), to = Math.min(Math.max(p.is[i + 1]?.[0] ?? film.length, p.on), p.gone ?? film.length)
    if (bars.at(-1)?.kind === kind) bars.at(-1).to = to
    else if (to > from) bars.push({from, to, kind, hue: p.hue})
  }
  return bars
}

// podRows draws the pods of a machine, each in the first row with room for it and its name.
const podRows = (film, m) => {
  const rows = [], most = 10, room = film.length / 5 // chosen: a name can be read there; more rows are no longer seen
  let more = 0
  for (const p of film.pods.filter(p => p.node === m.name && !p.system && p.on < film.length && p.gone !== 0)) {
    const end = p.gone ?? film.length, title = `${p.name} from ${clock(p.on)} to ${clock(end)}`
    const name = {from: p.on, to: end, kind: 'name', text: p.name, title: title + (p.replaces ? `, replaces ${p.replaces}` : '')}
    if (end - p.on < room) { // the name goes on after the end, or begins before it
      name.end = p.on + room > film.length
      name.to = Math.min(p.on + room, film.length)
      name.from = name.to - room
    }
    let row = rows.find(row => !row.some(b => b.kind === 'name' && b.to > name.from && b.from < name.to))
    if (!row && rows.length === most) { more++; continue }
    if (!row) rows.push(row = [])
    row.push(...podBars(film, p), name)
  }
  return [rows, more && `and ${more} more pods`]
}

// machineLanes draws power, waits, the Node's readiness and its cordon, each in a row of its own, so that all can be seen
// at one time, and the pods. Of many machines that fared alike, two of each zone are drawn.
const machineLanes = film => {
  const most = 30, fates = new Map() // chosen: two screens
  const lanes = film.machines.map(m => {
    const off = spans(film, m.name, m.power, s => ({kind: s === 'down' && 'off', text: 'no power'}))
    const lost = spans(film, m.name, m.ready, s => s === 'Deleted' ? {kind: 'deleted', text: 'not in the API'} :
      {kind: s !== 'True' && 'notready', text: 'NotReady'})
    const waits = film.waits.filter(w => w[2] === m.name).map(([from, to, , text, setting]) => ({from, to, kind: 'wait', text,
      title: `${m.name}: waiting from ${clock(from)} to ${clock(to)} (${setting})`}))
    const cordoned = spans(film, m.name, m.cordon, s => ({kind: s && 'cordoned', text: 'no new pods'}))
    const [pods, more] = podRows(film, m), rows = [off, waits, lost, cordoned].filter(r => r.length)
    const times = off.map(b => `${Math.floor(b.from / 10)}-${Math.floor(b.to / 10)}`)
    const fate = [m.name.replace(/\d+$/, ''), m.zone, times, !!lost.length, pods.flat().some(b => b.kind === 'deleting')].join()
    return {m, fate, more, rows: [...rows, ...pods]}
  })
  lanes.forEach(l => fates.set(l.fate, [...fates.get(l.fate) ?? [], l]))
  const alike = l => fates.get(l.fate), many = lanes.length > most
  return lanes.filter(l => !many || alike(l).indexOf(l) < 2).map(l => lane(l.m.name, l.m.zone ? `zone ${l.m.zone}` : '',
    l.rows.map(row => rowOf(row, film.scale)), l.more, many && alike(l)[1] === l && alike(l).length > 2 && `and ${alike(l).length - 2} more like it`))
}

// probeLane draws failures, and between them that all requests were answered: that users notice nothing may surprise.
const probeLane = (film, {name, bars}) => {
  const bad = bars.map(([from, to, kind, text, why]) => ({from, to, kind, text, title: `${name}: from ${clock(from)} to ${clock(to)} ${text}: ${why}`}))
    .sort((a, b) => a.from - b.from)
  let from = 0
  const good = [...bad, {from: film.length, to: film.length}].flatMap(next => {
    const bar = {from, to: next.from, kind: 'answered', text: 'all OK', title: `${name}: all requests succeed from ${clock(from)} to ${clock(next.from)}`}
    from = Math.max(from, next.to)
    return bar.to > bar.from ? [bar] : []
  })
  return lane(name, 'requests', [rowOf([...good, ...bad].sort((a, b) => a.from - b.from), film.scale)])
}

// marks are the times of the axis: at most nine, so that they can be read on a small screen.
const marks = length => {
  const most = 9, steps = [1, 5, 10, 30, 60, 120, 300, 600, 900, 1800, 3600]
  const step = steps.find(s => length < most * s) ?? Math.ceil(length / most / 3600) * 3600
  return Array.from({length: Math.floor(length / step) + 1}, (_, i) => ({from: i * step, to: i * step, text: clock(i * step),
    end: i * step > length * .95}))
}

// actsOf returns what the outside world did, each with the room until the next. Those of one moment are one.
const actsOf = film => film.acts.reduce((all, [from, text]) => {
  const last = all.at(-1), title = `${clock(from)} ${text}`
  if (last && from - last.from < film.length / 30) return [...all.slice(0, -1), {...last, text: `${last.text}, ${text}`, title: `${last.title}\n${title}`}]
  if (last) last.to = from
  return [...all, {from, to: film.length, text, title}]
}, [])

// keyOf explains the colours of workloads, and what pods are that look different.
const keyOf = film => {
  const most = 16, seen = new Set(), kinds = {unready: 'not ready', deleting: 'marked for deletion', done: 'completed'} // chosen: two lines
  const pods = film.pods.filter(p => p.node && !p.system), all = [...new Map(pods.map(p => [p.workload, p.hue ?? 0]))]
  pods.forEach(p => podBars(film, p).forEach(b => seen.add(b.kind)))
  const items = [...all.slice(0, most).map(([name, hue]) => make('li', `hue${hue}`, name)), ...all.length > most ? [make('li', '', `and ${all.length - most} more`)] : [],
    ...Object.keys(kinds).filter(k => seen.has(k)).map(k => make('li', k, kinds[k]))]
  return all.length ? [make('ul', 'key', ...items)] : []
}

// draw fills the element of a film's lanes, and returns the strip with its acts.
const draw = (lanes, film) => {
  const acts = actsOf(film), strip = make('div', 'acts', ...acts.map(a => placed({...a, text: fitting(a.text, (a.to - a.from) / film.scale - .03)}, film.scale)))
  const lines = [...marks(film.scale), ...acts.map(a => ({...a, kind: 'act'}))].map(b => placed({...b, text: '', title: ''}, film.scale))
  const leaders = Object.keys(film.leaders).map(c => lane(short[c] ?? c, '', [rowOf(spans(film, short[c] ?? c, film.leaders[c], s => s ?
    {kind: 'leads', text: `${s.replaceAll(' ', ' and ')} ${s.includes(' ') ? 'are leaders' : 'is leader'}`} : {kind: 'nobody', text: 'no leader'}), film.scale)]))
  lanes.replaceChildren(make('div', 'over', ...lines), ...leaders, ...machineLanes(film),
    ...film.probes.map(p => probeLane(film, p)), make('div', 'over head', make('i', '')))
  lanes.after(...keyOf(film))
  return strip
}

// A link may name a time: page.html#1:51.
const named = /^#(\d+:)?\d+:\d\d$/.test(location.hash) ?
  location.hash.slice(1).split(':').reduce((t, part) => t * 60 + Number(part), 0) : null

for (const reel of document.querySelectorAll('.reel')) {
  const range = reel.querySelector('input[type=range]'), story = reel.querySelector('.story')
  if (!range) continue // the run did not begin
  const entries = [...story.querySelectorAll('[data-t]')]
  const film = {...JSON.parse(reel.querySelector('script').textContent), scale: Number(range.max)}
  range.before(draw(reel.querySelector('.lanes'), film), make('div', 'ticks', ...marks(range.max).map(m => placed(m, range.max))))
  let present = 0
  const go = (t, entry) => {
    present = entry ?? entries.findLastIndex(e => e.dataset.t <= t)
    range.value = t
    range.setAttribute('aria-valuetext', `${clock(t)}, ${entries[present].querySelector('b, pre').textContent}`)
    reel.querySelector('output').textContent = clock(t)
    reel.style.setProperty('--now', t / range.max)
    entries.forEach((e, i) => i === present ? e.setAttribute('aria-current', 'true') : e.removeAttribute('aria-current'))
    const {offsetTop: top, offsetHeight: height} = entries[present], from = story.scrollTop
    const seen = Math.min(story.clientHeight, innerHeight - story.getBoundingClientRect().top)
    if (top < from || top + height > from + seen) story.scrollTop = top - Math.max((seen - height) / 3, 0)
    // an event comes a moment before what it does can be read from the API
    show(reel.querySelector('.now'), film, t + .1)
  }
  const to = i => entries[i] && go(Number(entries[i].dataset.t), i)
  range.addEventListener('input', () => go(Number(range.value)))
  range.addEventListener('change', () => history.replaceState(null, '', '#' + clock(range.value)))
  reel.querySelectorAll('[data-go]').forEach(b => b.addEventListener('click', () => to(present + Number(b.dataset.go))))
  entries.forEach((e, i) => e.querySelector('time').addEventListener('click', () => to(i)))
  reel.querySelectorAll('.rows').forEach(rows => rows.addEventListener('click', e => {
    const box = rows.getBoundingClientRect()
    go((e.clientX - box.left) / box.width * range.max)
  }))
  document.documentElement.classList.add('js')
  if (named !== null && named <= range.max) go(named)
  else to(Math.max(entries.findIndex(e => e.matches('.act')), 0))
}
