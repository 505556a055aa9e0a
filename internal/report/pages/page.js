// This script brings each run of a page to life: it starts the stage, draws the timeline under it, and keeps the time of
// the stage, the timeline and the story the same. It needs the stage's script. Names from a run only ever become text.
(function () {
  'use strict';

  const COMPONENT_NAMES = {'kube-controller-manager': 'controller manager', 'kube-scheduler': 'scheduler'};
  const LETTERS_ACROSS = 88; // how many letters fit across the timeline on a screen of 1280 pixels
  const MOST_POD_ROWS = 10; // of one machine
  const MOST_MACHINE_LANES = 30; // Beyond this, machines that fared alike share a lane.
  const MOST_WORKLOADS_IN_KEY = 16;
  const MOST_TICKS = 9;
  const TICK_INTERVALS = [1, 5, 10, 30, 60, 120, 300, 600, 900, 1800, 3600];
  const TIME_ROUNDING = 0.01; // The timeline's and the story's times are rounded to this many seconds.

  function createElement(tag, className, ...children) {
    const element = document.createElement(tag);
    element.className = className;
    element.append(...children);
    return element;
  }

  function formatClock(seconds) {
    const twoDigits = number => String(Math.floor(number)).padStart(2, '0');
    if (seconds < 3600) {
      return `${Math.floor(seconds / 60)}:${twoDigits(seconds % 60)}`;
    }
    return `${Math.floor(seconds / 3600)}:${twoDigits((seconds / 60) % 60)}:${twoDigits(seconds % 60)}`;
  }

  function describePeriod(from, to) {
    return `from ${formatClock(from)} to ${formatClock(to)}`;
  }

  // A bar is an object with from and to in seconds, and optionally kind (a CSS class), hue, text, title and alignRight.

  function createBar(bar, length) {
    const element = createElement('span', bar.kind ?? '', bar.text ?? '');
    element.classList.toggle('align-right', Boolean(bar.alignRight));
    if (bar.hue) {
      element.classList.add('hue' + bar.hue);
    }
    if (bar.title) {
      element.title = bar.title;
    }
    element.style.left = (100 * bar.from) / length + '%';
    element.style.width = (100 * (bar.to - bar.from)) / length + '%';
    return element;
  }

  /** Returns as many words of a text as fit into a share of the timeline's width, and do not end in the middle of a phrase. */
  function shorten(text, share) {
    const words = (text ?? '').split(' ');
    while (words.length > 0 && words.join(' ').length > share * LETTERS_ACROSS - 1) {
      words.pop();
    }
    return words.join(' ').replace(/ (is|are|and)$/, '');
  }

  /** Like shorten, for commands. If they do not fit, the flags before kubectl's verb go first, and no flag is left without its value. */
  function shortenCommands(text, share) {
    if (shorten(text, share) === text) {
      return text;
    }
    const verbFirst = text.replace(/\bkubectl( (-n|--namespace|--context|--kubeconfig|--as)[ =]\S+)+/g, 'kubectl');
    return shorten(verbFirst, share).replace(/( -[\w-]+)+$/, '');
  }

  /** Draws bars side by side. A text may run on until the next bar begins. */
  function createRow(bars, length) {
    const elements = bars.map(bar => {
      if (bar.kind === 'pod-name') {
        return createBar(bar, length);
      }
      const next = Math.min(length, ...bars.filter(other => other.from > bar.from).map(other => other.from));
      return createBar({...bar, text: shorten(bar.text, (next - bar.from) / length)}, length);
    });
    return createElement('div', 'row', ...elements);
  }

  function createLane(name, note, rows, remarks, length) {
    const heading = createElement('span', 'lane-name', name, ' ', createElement('small', '', note));
    const content = createElement('div', 'rows', ...rows.map(row => createRow(row, length)));
    content.append(...remarks.map(remark => createElement('p', '', remark)));
    return createElement('div', 'lane', heading, content);
  }

  /** Returns a bar for each state of a list of [time, state], unless the function that describes the state returns null. */
  function stateBars(name, changes, length, describe) {
    const bars = [];
    (changes ?? []).forEach(([from, state], i) => {
      const to = Math.min(changes[i + 1]?.[0] ?? length, length);
      const description = describe(state);
      if (description && to > from) {
        bars.push({from, to, ...description, title: `${name}: ${description.text} ${describePeriod(from, to)}`});
      }
    });
    return bars;
  }

  function describeLeaders(leaders) {
    if (!leaders) {
      return {kind: 'leaderless', text: 'no leader'};
    }
    const names = leaders.split(' ');
    return {kind: 'leader', text: names.join(' and ') + (names.length > 1 ? ' are leaders' : ' is leader')};
  }

  function createLeaderLanes(timeline) {
    return Object.entries(timeline.leaders).map(([component, changes]) => {
      const name = COMPONENT_NAMES[component] ?? component;
      return createLane(name, '', [stateBars(name, changes, timeline.length, describeLeaders)], [], timeline.length);
    });
  }

  function podKind(status, ready) {
    if (status === 'Completed') {
      return 'completed';
    }
    return ready ? 'ready' : 'unready';
  }

  function podBars(pod, length) {
    const bars = [];
    let terminating = false;
    pod.is.forEach(([time, status, ready], i) => {
      terminating ||= status === 'Terminating';
      const kind = terminating ? 'terminating' : podKind(status, ready);
      const from = Math.max(time, pod.on);
      const to = Math.min(Math.max(pod.is[i + 1]?.[0] ?? length, pod.on), pod.gone ?? length);
      if (bars.at(-1)?.kind === kind) {
        bars.at(-1).to = to;
      } else if (to > from) {
        bars.push({from, to, kind, hue: pod.hue});
      }
    });
    return bars;
  }

  /** Returns the bar with a pod's name. That of a short-lived pod goes on after its end, or begins before it. */
  function podNameBar(pod, length) {
    const leastWidth = length / 5;
    const end = pod.gone ?? length;
    const name = pod.label ?? pod.name;
    const bar = {from: pod.on, to: end, kind: 'pod-name', text: name, title: `${name} ${describePeriod(pod.on, end)}`};
    if (pod.replaces) {
      bar.title += `, replaces ${pod.replaces}`;
    }
    if (end - pod.on < leastWidth) {
      bar.alignRight = pod.on + leastWidth > length;
      bar.to = Math.min(pod.on + leastWidth, length);
      bar.from = bar.to - leastWidth;
    }
    return bar;
  }

  /** Puts each pod of a machine into the first row with room for its name, and counts those for which there is none. */
  function podRows(timeline, machine) {
    const rows = [];
    let omitted = 0;
    for (const pod of timeline.pods) {
      if (pod.node !== machine.name || pod.system || pod.on >= timeline.length || pod.gone === 0) {
        continue;
      }
      const name = podNameBar(pod, timeline.length);
      const collides = bar => bar.kind === 'pod-name' && bar.to > name.from && bar.from < name.to;
      const row = rows.find(candidate => !candidate.some(collides));
      if (row) {
        row.push(...podBars(pod, timeline.length), name);
      } else if (rows.length < MOST_POD_ROWS) {
        rows.push([...podBars(pod, timeline.length), name]);
      } else {
        omitted++;
      }
    }
    return {rows, omitted};
  }

  function describeReadiness(ready) {
    if (ready === 'Deleted') {
      return {kind: 'deleted', text: 'not in the API'};
    }
    return ready === 'True' ? null : {kind: 'not-ready', text: 'NotReady'};
  }

  /** Returns the rows of a machine, and a fate that is equal for machines to which the same happened. */
  function machineHistory(timeline, machine) {
    const {name} = machine;
    const {length} = timeline;
    const outages = stateBars(name, machine.power, length, power => (power === 'down' ? {kind: 'no-power', text: 'no power'} : null));
    const unready = stateBars(name, machine.ready, length, describeReadiness);
    const cordons = stateBars(name, machine.cordon, length, cordoned => (cordoned ? {kind: 'cordoned', text: 'no new pods'} : null));
    const waits = timeline.waits
      .filter(([, , node]) => node === name)
      .map(([from, to, , text, setting]) => ({from, to, kind: 'wait', text, title: `${name}: waiting ${describePeriod(from, to)} (${setting})`}));
    const pods = podRows(timeline, machine);
    const roughOutages = outages.map(bar => [Math.floor(bar.from / 10), Math.floor(bar.to / 10)]);
    const losesPods = pods.rows.flat().some(bar => bar.kind === 'terminating');
    return {
      machine,
      rows: [outages, waits, unready, cordons, ...pods.rows].filter(row => row.length > 0),
      remarks: pods.omitted > 0 ? [`and ${pods.omitted} more pods`] : [],
      fate: JSON.stringify([name.replace(/\d+$/, ''), machine.zone, roughOutages, unready.length > 0, losesPods]),
    };
  }

  /** Of many machines that fared alike, only two get a lane. */
  function createMachineLanes(timeline) {
    let histories = timeline.machines.map(machine => machineHistory(timeline, machine));
    if (histories.length > MOST_MACHINE_LANES) {
      const byFate = Map.groupBy(histories, history => history.fate);
      for (const alike of byFate.values()) {
        if (alike.length > 2) {
          alike[1].remarks.push(`and ${alike.length - 2} more like it`);
        }
      }
      histories = histories.filter(history => byFate.get(history.fate).indexOf(history) < 2);
    }
    return histories.map(({machine, rows, remarks}) =>
      createLane(machine.name, machine.zone ? `zone ${machine.zone}` : '', rows, remarks, timeline.length));
  }

  /** Draws when a probe's requests failed, and also when they did not: that users notice nothing may be the surprise. */
  function createProbeLane(probe, length) {
    const troubles = probe.bars
      .map(([from, to, kind, text, why]) => ({from, to, kind: 'requests-' + kind, text, title: `${probe.name}: ${describePeriod(from, to)} ${text}: ${why}`}))
      .sort((a, b) => a.from - b.from);
    const bars = [];
    let from = 0;
    const addSuccess = to => {
      if (to > from) {
        bars.push({from, to, kind: 'requests-ok', text: 'all OK', title: `${probe.name}: all requests succeed ${describePeriod(from, to)}`});
      }
    };
    for (const trouble of troubles) {
      addSuccess(trouble.from);
      bars.push(trouble);
      from = Math.max(from, trouble.to);
    }
    addSuccess(length);
    return createLane(probe.name, 'requests', [bars], [], length);
  }

  function tickBars(length) {
    const interval = TICK_INTERVALS.find(seconds => length < MOST_TICKS * seconds) ?? Math.ceil(length / MOST_TICKS / 3600) * 3600;
    const bars = [];
    for (let time = 0; time <= length; time += interval) {
      bars.push({from: time, to: time, text: formatClock(time), alignRight: time > length * 0.95});
    }
    return bars;
  }

  /** Returns a bar for each action, which lasts until the next. Actions that are close together share one. */
  function actionBars(timeline) {
    const bars = [];
    for (const [from, text] of timeline.acts) {
      const last = bars.at(-1);
      const title = `${formatClock(from)} ${text}`;
      if (last && from - last.from < timeline.length / 30) {
        last.text += ', ' + text;
        last.title += '\n' + title;
        continue;
      }
      if (last) {
        last.to = from;
      }
      bars.push({from, to: timeline.length, text, title});
    }
    return bars;
  }

  /** Explains the colors of the workloads, and the looks of pods that are not simply ready. */
  function createKey(timeline) {
    const pods = timeline.pods.filter(pod => pod.node && !pod.system);
    const workloads = [...new Map(pods.map(pod => [pod.workloadLabel ?? pod.workload, pod.hue ?? 0]))];
    const key = createElement('ul', 'key');
    for (const [name, hue] of workloads.slice(0, MOST_WORKLOADS_IN_KEY)) {
      key.append(createElement('li', 'ready hue' + hue, name));
    }
    if (workloads.length > MOST_WORKLOADS_IN_KEY) {
      key.append(createElement('li', 'more', `and ${workloads.length - MOST_WORKLOADS_IN_KEY} more`));
    }
    const kinds = new Set(pods.flatMap(pod => podBars(pod, timeline.length)).map(bar => bar.kind));
    for (const [kind, meaning] of Object.entries({unready: 'not ready', terminating: 'marked for deletion', completed: 'completed'})) {
      if (kinds.has(kind)) {
        key.append(createElement('li', kind, meaning));
      }
    }
    return key;
  }

  function drawTimeline(section, timeline) {
    const {length} = timeline;
    const actions = actionBars(timeline);
    const ticks = tickBars(length);
    const labels = actions.map(bar => createBar({...bar, text: shortenCommands(bar.text, (bar.to - bar.from) / length - 0.03)}, length));
    section.querySelector('.axis').prepend(
      createElement('div', 'actions', ...labels),
      createElement('div', 'ticks', ...ticks.map(bar => createBar(bar, length))),
    );
    const lines = [
      ...ticks.map(({from}) => createBar({from, to: from}, length)),
      ...actions.map(({from}) => createBar({from, to: from, kind: 'action'}, length)),
    ];
    const lanes = section.querySelector('.lanes');
    lanes.replaceChildren(
      createElement('div', 'overlay', ...lines),
      ...createLeaderLanes(timeline),
      ...createMachineLanes(timeline),
      ...timeline.probes.map(probe => createProbeLane(probe, length)),
      createElement('div', 'overlay', createElement('span', 'playhead')),
    );
    lanes.after(createKey(timeline));
  }

  /** Marks the last entry of the story that has happened by a time, and scrolls the story, but not the page, to it. */
  function markStoryEntry(story, time) {
    const entry = [...story.querySelectorAll('[data-t]')].findLast(item => Number(item.dataset.t) <= time + TIME_ROUNDING / 2);
    if (entry.hasAttribute('aria-current')) {
      return;
    }
    story.querySelector('[aria-current]')?.removeAttribute('aria-current');
    entry.setAttribute('aria-current', 'true');
    if (entry.offsetTop < story.scrollTop || entry.offsetTop + entry.offsetHeight > story.scrollTop + story.clientHeight) {
      story.scrollTop = entry.offsetTop - Math.max((story.clientHeight - entry.offsetHeight) / 3, 0);
    }
  }

  /** Returns the time that the address names, as in page.html#1:51, or null. */
  function timeInAddress() {
    if (!/^#(\d+:)?\d+:\d\d$/.test(location.hash)) {
      return null;
    }
    return location.hash.slice(1).split(':').reduce((seconds, part) => seconds * 60 + Number(part), 0);
  }

  /** Returns the scene of a stage's host, or null. On the site it is a file of its own, which the site's script loads. */
  async function loadScene(host) {
    if (host.dataset.scene) {
      return site.loadData(host.dataset.scene);
    }
    return JSON.parse(host.querySelector('script').textContent);
  }

  async function setUpRun(run) {
    const section = run.querySelector('.timeline');
    const story = run.querySelector('.story');
    const slider = section.querySelector('input');
    const host = run.querySelector('.run-stage');
    const timeline = JSON.parse(section.querySelector('script').textContent);
    let stage = null;

    function follow(time) {
      slider.value = time;
      slider.setAttribute('aria-valuetext', formatClock(time));
      section.querySelector('.timeline-clock').textContent = formatClock(time);
      section.querySelector('.playhead').style.left = (100 * time) / timeline.length + '%';
      markStoryEntry(story, time);
    }

    function goTo(time) {
      stage?.seek(time);
      follow(time);
    }

    function goToTimeInAddress() {
      const named = timeInAddress();
      if (named !== null && named <= timeline.length) {
        goTo(named);
      }
    }

    drawTimeline(section, timeline);
    run.classList.add('interactive');
    follow(0);
    slider.addEventListener('input', () => goTo(Number(slider.value)));
    slider.addEventListener('change', () => history.replaceState(null, '', '#' + formatClock(Number(slider.value))));
    for (const entry of story.querySelectorAll('[data-t]')) {
      entry.querySelector('time').addEventListener('click', () => goTo(Number(entry.dataset.t) + TIME_ROUNDING / 2));
    }
    for (const rows of section.querySelectorAll('.rows')) {
      rows.addEventListener('click', event => {
        const box = rows.getBoundingClientRect();
        goTo(((event.clientX - box.left) / box.width) * timeline.length);
      });
    }

    const scene = host && (await loadScene(host));
    if (scene) {
      host.addEventListener('stagetime', event => follow(event.detail));
      stage = createStage(host, scene, {});
      stage.showStep(scene.steps.findIndex(step => !step.aside));
    }
    goToTimeInAddress();
    addEventListener('hashchange', goToTimeInAddress);
  }

  for (const run of document.querySelectorAll('.run:has(.timeline)')) {
    setUpRun(run);
  }
})();
