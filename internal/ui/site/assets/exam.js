'use strict'

// An exam of several drills. What a student types is kept in this browser until it is handed in as one file.

const MILLISECONDS_PER_MINUTE = 60000

// ExamAttempt is what this browser has stored of one student's exam.
class ExamAttempt {
  constructor(name, student) {
    this.name = name
    const {folder} = document.getElementById('exam-time').dataset // A student's own pages move if the exam gets a new secret.
    this.storageKey = site.storageKey(`${folder} ${name} ${student.toLowerCase()}`)
  }

  // read returns when the exam began and was last worked on. For each drill that was started, it also has the saved session,
  // the link that continues it, and whether it is done.
  read() {
    const empty = {began: 0, ended: 0, drills: {}, links: {}, done: {}}
    try {
      return {...empty, ...JSON.parse(localStorage.getItem(this.storageKey))}
    } catch {
      return empty // The browser allows no storage.
    }
  }

  // update changes what is stored, and begins the exam if necessary. It throws if the browser allows no storage.
  update(change) {
    const record = this.read()
    record.began ||= Date.now()
    change?.(record)
    localStorage.setItem(this.storageKey, JSON.stringify(record))
  }

  linkOf(drill) {
    return this.read().links[drill]
  }

  storeDrill(drill, link, session, isDone) {
    this.update(record => {
      if (record.drills[drill] !== session) {
        record.ended = Date.now()
      }
      record.drills[drill] = session
      record.links[drill] = link
      record.done[drill] = isDone
    })
  }

  // fileToHandIn returns the sessions of the given drills as one file for ksim grade, or '' if none was started.
  fileToHandIn(drillNames, isTimed) {
    const {began, ended, drills} = this.read()
    const sessions = drillNames.map(name => drills[name]).filter(Boolean)
    if (sessions.length === 0) {
      return ''
    }
    const lines = ['ksim: 1', `drill: ${this.name}`, ...sessions[0].match(/^(?:seed|student): .*$/gm)]
    const minutes = Math.floor((ended - began) / MILLISECONDS_PER_MINUTE)
    if (isTimed && minutes > 0) {
      lines.push(`minutes: ${minutes}`)
    }
    lines.push('drills:')
    for (const session of sessions) {
      const [, first, ...rest] = session.trimEnd().split('\n') // The first line is the format's version.
      lines.push(`  - ${first}`, ...rest.map(line => `    ${line}`))
    }
    return `${lines.join('\n')}\n`
  }
}

// showExamTime says how much of the exam's time is left, and keeps that up to date.
function showExamTime(attempt) {
  const status = document.getElementById('exam-time')
  const minutes = Number(status.dataset.minutes)
  function refresh() {
    const began = attempt.read().began || Date.now()
    const left = minutes - Math.floor((Date.now() - began) / MILLISECONDS_PER_MINUTE)
    status.textContent = left > 0
      ? `${left} of ${minutes} minutes are left.`
      : `The ${minutes} minutes are over. You can go on, and your teacher will see it.`
  }
  if (minutes > 0) {
    refresh()
    setInterval(refresh, MILLISECONDS_PER_MINUTE)
  }
}

// showExamSheet begins or continues the exam: it lists the drills with their state, and offers the file to hand in.
function showExamSheet(sheet, attempt, student) {
  const status = document.getElementById('exam-time')
  document.getElementById('who').hidden = true
  sheet.hidden = false
  try {
    attempt.update()
  } catch {
    status.textContent = 'This browser stores nothing, so the exam cannot be taken in it. Is this a private window?'
    return
  }
  showExamTime(attempt)
  const items = [...sheet.querySelectorAll('[data-drill]')]
  const query = new URLSearchParams(location.search)
  query.set('student', student)
  query.set('exam', attempt.name)
  for (const item of items) {
    item.querySelector('a').search = query
  }
  const refresh = () => showExamProgress(items, attempt, student)
  refresh()
  addEventListener('storage', refresh) // A drill is open in another tab.
  addEventListener('pageshow', refresh) // The Back button shows the page as it was left, without loading it again.
}

// showExamProgress marks the items of the drills that are begun or done, and offers what was typed so far to hand in.
function showExamProgress(items, attempt, student) {
  const {drills, done} = attempt.read()
  for (const item of items) {
    item.querySelector('b')?.remove()
    if (drills[item.dataset.drill]) {
      item.append(site.element('b', '', done[item.dataset.drill] ? ' ✓ done' : ' begun'))
    }
  }
  const isTimed = Number(document.getElementById('exam-time').dataset.minutes) > 0
  const text = attempt.fileToHandIn(items.map(item => item.dataset.drill), isTimed)
  if (text) {
    const link = document.getElementById('hand-in')
    URL.revokeObjectURL(link.href)
    link.href = URL.createObjectURL(new Blob([text], {type: 'application/yaml'}))
    link.download = `${student}.yaml`
    link.textContent = link.download
    link.closest('p').hidden = false
  }
}

// setUpExam prepares the exam's page or that of one of its drills, once the student is known. A page that was made for
// one student names them; any other takes the student from the address.
function setUpExam() {
  const address = new URLSearchParams(location.search)
  const sheet = document.getElementById('exam')
  const student = sheet?.dataset.student ?? address.get('student')?.trim() ?? ''
  const linksToExam = document.querySelectorAll('a[href$="exam/index.html"]')
  function addToLinks(id) {
    for (const link of linksToExam) {
      link.search = new URLSearchParams({student: id})
    }
  }
  if (student) {
    addToLinks(student)
  }
  if (!sheet) {
    if (student && address.has('exam')) {
      showExamTime(new ExamAttempt(address.get('exam'), student))
    } else {
      document.getElementById('exam-time').textContent = 'This attempt does not count for the exam. Open the drill from the exam’s page.'
      document.getElementById('kept-for-exam').hidden = true
    }
    return
  }
  const attempt = new ExamAttempt(sheet.dataset.exam, student)
  if (student && attempt.read().began) {
    showExamSheet(sheet, attempt, student)
    return
  }
  const form = document.getElementById('who')
  form.elements.student.value = student
  form.addEventListener('submit', event => {
    event.preventDefault()
    const id = form.elements.student.value.trim()
    if (!id) {
      return
    }
    if (id !== student) {
      address.set('student', id)
      history.replaceState(null, '', `?${address}`) // A reload continues the exam.
      addToLinks(id)
    }
    showExamSheet(sheet, new ExamAttempt(sheet.dataset.exam, id), id)
  })
}

setUpExam()
