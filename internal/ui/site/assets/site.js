'use strict'
// The lists of scenarios and lessons show only those that have all the words that are typed, and what the reader has done.

const find = document.getElementById('find')

const narrow = () => {
  const words = find.value.toLowerCase().split(/\s+/), items = [...document.querySelectorAll('.theme li')]
  for (const li of items) li.hidden = !words.every(word => li.textContent.toLowerCase().includes(word))
  for (const theme of document.querySelectorAll('.theme')) theme.hidden = !theme.querySelector('li:not([hidden])')
  const count = items.filter(li => !li.hidden).length
  document.getElementById('found').textContent = find.value.trim() ? `${count} of ${items.length}` : ''
}

for (const li of document.querySelectorAll('[data-done]')) {
  const [score, of] = done[li.dataset.done] ?? []
  if (of) li.append(make('b', '', ` ✓ ${score} of ${of} ${li.dataset.done.startsWith('drill ') ? 'points' : 'right'}`))
}
find.addEventListener('input', narrow)
narrow() // a browser that goes back keeps what was typed
