'use strict'

// Searches the library or the drills while the visitor types. The query is part of the address (?q=), so it can be shared.
{
  // Each list has terms that courses, the CKA exam and kubectl use for the same thing.
  const SYNONYMS = [
    ['pdb', 'poddisruptionbudget', 'disruption budget'],
    ['pvc', 'persistentvolumeclaim', 'persistent volume claim'],
    ['pv', 'persistentvolume', 'persistent volume'],
    ['sts', 'statefulset'],
    ['ha', 'high availability', 'highly available'],
    ['master', 'control plane', 'control-plane'],
    ['apiserver', 'api server'],
    ['controller-manager', 'controller manager'],
    ['loadbalancer', 'load balancer'],
    ['quorum', 'majority'],
    ['backup', 'snapshot save'],
    ['dns', 'coredns'],
    ['rbac', 'rolebinding', 'clusterrole'],
    ['cni', 'network plugin'],
    ['cri', 'container runtime', 'containerd'],
  ]
  // A scenario's title counts as much as this many passages of its text.
  const TITLE_WEIGHT = 10

  const form = document.querySelector('.search')
  const input = form.querySelector('input')
  const status = form.querySelector('[role=status]')
  const results = document.getElementById('results')
  const themes = document.getElementById('themes')
  const entries = [...themes.querySelectorAll('[data-name]')]
  let loadingIndex = null

  // patternFor matches a term or its synonyms at the beginning of a word. An abbreviation must be the whole word.
  function patternFor(term) {
    const synonyms = SYNONYMS.find(terms => terms.includes(term))
    const alternatives = (synonyms ?? [term]).map(text => {
      const escaped = text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
      return synonyms && text.length <= 3 ? `${escaped}\\b` : escaped
    })
    return new RegExp(`(?<![a-z0-9])(?:${alternatives.join('|')})`, 'i')
  }

  // patternsFor returns what a scenario must contain: each word of the query, unless the whole query is a known term.
  function patternsFor(query) {
    const isTerm = SYNONYMS.some(terms => terms.includes(query))
    return (isTerm ? [query] : query.split(' ')).map(patternFor)
  }

  // rate returns how well an entry matches, and its best passage, or null if a word is missing.
  function rate(entry, passages, phrase, patterns) {
    const title = `${entry.querySelector('a').textContent} ${entry.dataset.name}`
    if (!patterns.every(pattern => pattern.test(title) || passages.some(passage => pattern.test(passage)))) {
      return null
    }
    const scoreOf = text => patterns.filter(pattern => pattern.test(text)).length + (phrase.test(text) ? 5 * patterns.length : 0)
    const scores = passages.map(scoreOf)
    const best = Math.max(0, ...scores)
    const score = TITLE_WEIGHT * scoreOf(title) + scores.reduce((sum, one) => sum + one, 0)
    return {entry, score, passage: best > 0 ? passages[scores.indexOf(best)] : ''}
  }

  // excerpt returns a paragraph with the part of a passage around its first match.
  function excerpt(passage, patterns) {
    const match = patterns.map(pattern => pattern.exec(passage)).find(Boolean)
    const before = passage.slice(0, match.index).replace(/^.{10,}? (?=.{0,50}$)/, '… ')
    const after = passage.slice(match.index + match[0].length).replace(/^(.{80,}?) .*/, '$1 …')
    return site.element('p', '', before, site.element('mark', '', match[0]), after)
  }

  function showMatches(query, index) {
    const phrase = patternFor(query)
    const patterns = patternsFor(query)
    const matches = entries.map(entry => rate(entry, index[entry.dataset.name], phrase, patterns)).filter(Boolean)
    matches.sort((a, b) => b.score - a.score)
    results.replaceChildren(...matches.map(({entry, passage}) => {
      const copy = entry.cloneNode(true)
      if (passage) {
        copy.querySelector('a').after(excerpt(passage, [phrase, ...patterns]))
      }
      return copy
    }))
    status.textContent = matches.length > 0 ? `${matches.length} of ${entries.length}` : 'Nothing found'
  }

  function currentQuery() {
    return input.value.trim().toLowerCase().replace(/\s+/g, ' ')
  }

  async function search() {
    let index
    try {
      loadingIndex ??= site.loadData(form.dataset.index)
      index = await loadingIndex
    } catch (error) {
      loadingIndex = null
      status.textContent = error.message
      return
    }
    const query = currentQuery()
    results.hidden = query === ''
    themes.hidden = query !== ''
    if (query === '') {
      status.textContent = ''
    } else {
      showMatches(query, index)
    }
  }

  function storeQueryInAddress() {
    const address = new URL(location)
    if (currentQuery() === '') {
      address.searchParams.delete('q')
    } else {
      address.searchParams.set('q', input.value.trim())
    }
    history.replaceState(null, '', address)
  }

  form.addEventListener('submit', event => event.preventDefault())
  input.addEventListener('input', () => {
    storeQueryInAddress()
    search()
  })
  input.value = new URLSearchParams(location.search).get('q') ?? ''
  if (input.value) {
    search()
  }
}
