'use strict'
// A lesson: the cluster plays up to the next question. An answer is judged when the run has shown what is right.

const film = JSON.parse(document.getElementById('film').textContent), forms = [...document.querySelectorAll('.ask')]
const host = document.getElementById('cluster'), picture = newPicture(host, film.machines), {lesson} = host.dataset

// seconds reads a length of time: 50, 50s, 1m10s, 6 minutes, 1:10. NaN: it is none.
const seconds = text => {
  const [, minutes, rest] = text.trim().match(/^(\d+):(\d\d)$/) ?? text.trim().toLowerCase()
    .match(/^(?:(\d+(?:\.\d+)?) *m[a-z]* *)?(?:(\d+(?:\.\d+)?) *(?:s[a-z]*)?)?$/) ?? []
  return minutes || rest ? 60 * Number(minutes ?? 0) + Number(rest ?? 0) : NaN
}

const judge = form => {
  const given = form.dataset.given, right = form.dataset.within ?
    Math.abs(seconds(given) - form.dataset.right) <= form.dataset.within : given === form.dataset.right
  form.dataset.was = right ? 'right' : 'wrong'
  form.querySelector('.verdict').textContent = right ? '✓ Right.' : `✗ Not quite. The answer is: ${form.dataset.says}.`
  form.querySelector('.answer').hidden = false
  form.querySelector('p.facts').remove()
}

// next plays to the next question that is open, and judges what has been shown on the way.
const next = async () => {
  const open = forms.find(form => !form.dataset.given), to = open ? Math.max(0, open.dataset.at - .2) : film.length
  host.scrollIntoView({block: 'nearest'})
  await picture.run(to)
  forms.filter(form => form.dataset.given && !form.dataset.was && form.dataset.shown <= to).forEach(judge)
  for (const form of forms) form.hidden &&= !(open && form.dataset.at <= open.dataset.at)
  if (open) {
    open.querySelector('input').focus({preventScroll: true})
    return open.scrollIntoView({block: 'nearest'}) // on a phone it stands below the picture
  }
  for (const id of ['end', 'live']) document.getElementById(id)?.removeAttribute('hidden')
  const score = forms.filter(form => form.dataset.was === 'right').length
  document.getElementById('score').textContent = `You got ${score} of ${forms.length} right.`
  forms.at(-1).scrollIntoView({block: 'nearest'})
  mark(lesson, score, forms.length)
  tellParent({ksim: 'progress', lesson, done: score, of: forms.length})
}

for (const form of forms) {
  form.addEventListener('submit', event => {
    event.preventDefault()
    const answer = new FormData(form).get('answer'), input = form.querySelector('input')
    input.setCustomValidity(form.dataset.within && Number.isNaN(seconds(answer)) ? 'Answer with a time, such as 50s or 2m30s.' : '')
    if (!form.reportValidity()) return
    form.dataset.given = answer
    form.append(make('p', 'facts', 'You will see whether that is right when the cluster has got there.'))
    form.querySelectorAll('input, button').forEach(element => { element.disabled = true })
    next()
  })
  form.addEventListener('input', () => form.querySelector('input').setCustomValidity(''))
}
picture.load(film, 0, 0)
next()
