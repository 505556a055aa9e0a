'use strict'
// The first page: a press on a machine cuts its power, and the recorded run plays. A second machine may fail with it.

const order = Object.keys(films).filter(key => !key.includes(' ')), again = make('button', '', 'Start again')
const note = make('p', 'facts')
let off = []

// keepsOff explains why a machine cannot be switched on here, and where it can.
const keepsOff = name => {
  const lab = document.querySelector('.bar a[href^="lab/"]'), link = make('a', '', 'Open this moment in the cockpit')
  link.href = `lab/index.html#playground@8:00?do=0:10 fault crash ${off.join(' ')}`
  note.replaceChildren(`${name} stays off in this recording. `, ...lab ? [link, ` to switch it on.`] : [])
}

const cut = machines => {
  off = order.filter(name => machines.includes(name)).slice(0, 2)
  const film = films[off.join(' ')] ?? films[order[0]]
  for (const entry of film.story) if (entry[3]) entry[1] = `${off.join(' and ')} ${off.length > 1 ? 'lose' : 'loses'} power`
  history.replaceState(null, '', off.length ? `#${off.join('+')}` : location.pathname)
  for (const [name, box] of picture.boxes) box.setAttribute('aria-pressed', off.includes(name))
  note.replaceChildren()
  picture.play.disabled = picture.range.disabled = !off.length
  if (!off.length) return picture.load(film, 0, 0)
  picture.load(film, film.acts[0][0] + 1) // the first requests have failed
  picture.run()
}

const picture = newPicture(document.getElementById('cluster'), films[order[0]].machines,
  name => off.includes(name) ? keepsOff(name) : cut([...off.slice(-1), name]))
again.type = 'button'
again.addEventListener('click', () => cut([]))
picture.controls.append(again)
note.setAttribute('role', 'status')
picture.controls.after(note)
cut(decodeURIComponent(location.hash.slice(1)).split('+'))
