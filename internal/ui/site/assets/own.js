'use strict'
// The reader's own cluster: what it loses with a zone, a control plane node or a node. It is read here and sent nowhere.

const own = document.getElementById('own')

const count = (n, what) => `${n} ${what}${n === 1 ? '' : 's'}`

// brief says in a few words what a loss does.
const brief = ({workloads}) => {
  const gone = workloads.filter(w => w.down), stay = workloads.filter(w => !w.recovers)
  if (!workloads.length) return 'no workload loses a pod'
  const parts = [gone.length ? `${count(gone.length, 'workload')} without any pod` : `${count(workloads.length, 'workload')} with fewer pods`]
  if (stay.length) parts.push(`${stay.length} not complete again after 10 minutes`)
  return parts.join(', ')
}

// workloadRow tells of a workload. The scheduler's reasons end with what else it has tried.
const workloadRow = w => make('tr', '', make('th', '', w.name), make('td', '', `${w.lowest} of ${w.wanted}`),
  make('td', w.down ? 'loss' : '', w.down ? clock(w.down) : 'never'), make('td', '', w.recovers ? clock(w.below) : 'not in 10:00'),
  make('td', '', w.notRescheduled[0]?.why.split(/ no new claims| preemption:/)[0] ?? ''))

if (own) {
  const state = make('p', 'state'), losses = make('ul', 'losses'), shown = make('section', ''), found = new Map()
  const file = own.querySelector('input'), {engine} = own.dataset
  const watch = make('button', '', 'Watch it happen'), stage = make('section', 'lab', make('div', 'cockpit', make('div')))
  let ask = null, text = '', queue = [], chosen = '', watched = '', lab = null
  Object.assign(stage.dataset, own.dataset)
  watch.type = 'button'
  watch.addEventListener('click', () => {
    const moment = {open: `cluster.yaml@1:10?lose=${chosen}`, files: {'cluster.yaml': text}} // the loss is at 1:00
    watched = chosen
    show()
    lab ??= newLab(stage, moment)
    lab.open(moment)
  })
  state.setAttribute('role', 'status')
  own.append(state, losses, shown)

  const show = () => {
    const loss = found.get(chosen)
    for (const button of losses.querySelectorAll('button')) button.setAttribute('aria-pressed', button.value === chosen)
    if (!loss) return shown.replaceChildren(make('p', '', `${chosen} is switched off in a copy of your cluster ...`))
    const head = ['workload', 'fewest pods', 'none for', 'all back after', 'why pods are missing in the end'].map(name => make('th', '', name))
    shown.replaceChildren(make('h3', '', `Without ${chosen}: ${brief(loss)}`), make('p', '', watch), ...watched === chosen ? [stage] : [], ...loss.workloads.length ?
      [make('div', 'wide', make('table', 'sides', make('thead', '', make('tr', '', ...head)), make('tbody', '', ...loss.workloads.map(workloadRow))))] : [])
  }
  const next = () => { if (queue.length) ask({lose: queue[0]}) }
  const choose = loss => {
    chosen = loss
    if (queue.includes(loss)) queue = [queue[0], ...new Set([loss, ...queue.slice(1)])].filter((name, i, all) => all.indexOf(name) === i)
    show()
  }

  const told = {
    loaded: part => { state.textContent = loading(part) },
    ready: () => ask({cluster: text}),
    cluster({nodes, pods, losses: all, notModelled}) {
      state.textContent = `${count(nodes, 'node')}, ${count(pods, 'pod')}. Choose what is lost.`
      losses.replaceChildren(...all.map(name => {
        const button = make('button', '', make('b', '', name), make('span', '', '...'))
        button.type = 'button'
        button.value = name
        button.addEventListener('click', () => choose(name))
        return make('li', '', button)
      }))
      if (notModelled?.length) losses.after(make('details', '', make('summary', '', 'What ksim leaves out of this cluster'), ...notModelled.map(what => make('p', '', what))))
      queue = all
      choose(all[0])
      next()
    },
    case(loss) {
      const name = queue.shift()
      found.set(name, loss)
      losses.querySelector(`[value="${CSS.escape(name)}"] span`).textContent = brief(loss)
      if (name === chosen) show()
      next()
    },
    wrong(why) { state.textContent = why },
  }
  const read = async given => {
    if (!given) return
    text = await given.text()
    found.clear()
    watched = ''
    shown.replaceChildren()
    losses.replaceChildren()
    if (ask) return ask({cluster: text})
    state.textContent = loading(0)
    ask = newEngine(engine, told)
  }
  file.addEventListener('change', () => read(file.files[0]))
  for (const name of ['dragover', 'drop']) addEventListener(name, event => event.preventDefault())
  addEventListener('drop', event => read(event.dataTransfer.files[0]))
}
