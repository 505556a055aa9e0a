'use strict'
// An exam of several drills. What a student types in each is kept in this browser until it is handed in as one file.

// takes returns what is kept of a student's exam: when it began, and of each drill what was typed, as text and as a link
// that opens it again. keep stores it.
const takes = (exam, student) => {
  const key = `ksim exam ${exam} ${student.toLowerCase()}`
  let kept = {began: 0, ended: 0, drills: {}, links: {}, done: {}}
  try { kept = {...kept, ...JSON.parse(localStorage.getItem(key))} } catch { /* a private window */ }
  return {kept, keep(changes) {
    Object.assign(kept, {began: kept.began || Date.now()}, changes)
    localStorage.setItem(key, JSON.stringify(kept))
  }}
}

// tellTime says how much of an exam's time is left, each minute.
const tellTime = (place, minutes, {began}) => {
  const tell = () => {
    const more = minutes - Math.floor((Date.now() - began) / 60000)
    place.textContent = more > 0 ? `${more} of ${minutes} minutes are left.` :
      `The ${minutes} minutes are over. You can go on, and your teacher will see it.`
  }
  if (!minutes) return
  tell()
  setInterval(tell, 60000)
}

// handedIn returns the file of a whole exam, in which the drills stand in their order.
const handedIn = (exam, minutes, {began, ended, drills}, order) => {
  const files = order.map(name => drills[name]).filter(Boolean), took = Math.floor((ended - began) / 60000)
  const part = text => text.trimEnd().split('\n').slice(1).map((line, i) => `${i ? '    ' : '  - '}${line}`).join('\n')
  return ['ksim: 1', `drill: ${exam}`, ...files[0].match(/^(?:seed|student): .*$/gm), ...took && minutes ? [`minutes: ${took}`] : [],
    'drills:', ...files.map(part), ''].join('\n')
}

const sheet = document.getElementById('exam'), asked = new URLSearchParams(location.search)
const student = asked.get('student')?.trim(), left = document.getElementById('left')
if (student) {
  for (const link of document.querySelectorAll('a[href$="exam/index.html"]')) link.search = new URLSearchParams({student})
}
if (!sheet && student && asked.has('exam')) tellTime(left, Number(left.dataset.minutes), takes(asked.get('exam'), student).kept)
if (sheet) {
  const {exam} = sheet.dataset, minutes = Number(sheet.dataset.minutes), who = document.getElementById('who')
  const begin = () => {
    const {kept, keep} = takes(exam, student), items = [...sheet.querySelectorAll('[data-drill]')]
    who.hidden = true
    sheet.hidden = false
    try {
      keep()
    } catch {
      left.textContent = 'This browser keeps nothing, so the exam cannot be taken in it. Is this a private window?'
      return
    }
    tellTime(left, minutes, kept)
    asked.set('exam', exam)
    for (const li of items) {
      const {drill} = li.dataset
      li.querySelector('a').search = asked
      if (kept.drills[drill]) li.append(make('b', '', kept.done[drill] ? ' ✓ done' : ' begun'))
    }
    if (Object.keys(kept.drills).length) {
      const link = document.getElementById('hand-in')
      const text = handedIn(exam, minutes, kept, items.map(li => li.dataset.drill))
      link.href = URL.createObjectURL(new Blob([text], {type: 'application/yaml'}))
      link.download = link.textContent = `${student}.yaml`
      link.closest('p').hidden = false
    }
  }
  if (student && takes(exam, student).kept.began) begin()
  else if (student) {
    who.querySelector('input').value = student
    who.addEventListener('submit', event => { event.preventDefault(); begin() })
  }
}
