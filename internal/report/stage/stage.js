// The player of the stage. It shows a Scene (see scene.go), which has all geometry and wording, and only decides what is
// on the screen when. The one global is createStage:
//
//   const stage = createStage(host, scene, {stepList: true, lensSwitch: true, autoplay: false, onMachineClick: name => {}});
//
// Without stepList, only the current step is shown, under the controls. With {caption: false}, the page shows it itself.
// The public methods are those of the class Stage. The host element gets the events "stagestep", whose detail is the index
// of the current step or -1, and "stagetime", whose detail is the time of the run in seconds.
(function () {
  'use strict';

  const NARROW_BELOW = 620; // pixels of the host's width
  const SIDE_BY_SIDE_FROM = 1040;
  const LONG_LINE = 46; // characters that fit beside the picture
  const TICK = 1e-6; // the resolution of a scene's times
  const IDLE_LENSES = ['traffic', 'heartbeats']; // whose requests move in an idle cluster while no lens is chosen
  const ICONS = {
    play: 'M4 1.5v13l11-6.5z',
    pause: 'M3 2h3.5v12H3zM9.5 2H13v12H9.5z',
    previous: 'M2 2h2v12H2zM14 2v12L5 8z',
    next: 'M12 2h2v12h-2zM2 2v12l9-6z',
  };
  const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

  /** Returns a new HTML element. Strings among its children become text, never markup. */
  function createElement(tag, attributes, ...children) {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes)) {
      element.setAttribute(name, value);
    }
    element.append(...children);
    return element;
  }

  /** Appends SVG markup to an element, and returns the last element that it made. */
  function appendMarkup(parent, markup) {
    parent.insertAdjacentHTML('beforeend', markup);
    return parent.lastElementChild;
  }

  /** Changes an element's text only if it differs, which spares the browser a layout. */
  function setText(element, text) {
    if (element.textContent !== text) {
      element.textContent = text;
    }
  }

  function clamp(value, least, most) {
    return Math.min(Math.max(value, least), most);
  }

  /** Returns the index of the last item whose time is not after the given one, or 0. */
  function indexAt(items, time, timeOf) {
    let low = 0;
    let high = items.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (timeOf(items[middle]) <= time) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  function formatClock(seconds, decimals) {
    const millis = Math.floor(Math.max(seconds, 0) * 1000 + 0.001);
    const pad = (number, digits) => String(Math.floor(number)).padStart(digits, '0');
    let text = pad(millis / 60000, 1);
    if (millis >= 3600000) {
      text = pad(millis / 3600000, 1) + ':' + pad((millis / 60000) % 60, 2);
    }
    text += ':' + pad((millis / 1000) % 60, 2);
    return decimals ? text + '.' + pad(millis % 1000, 3).slice(0, decimals) : text;
  }

  /** Draws one Picture of a scene into an SVG element whose nodes it keeps from frame to frame. */
  class PictureView {
    constructor(figure, scene, picture, onMachineClick) {
      this.scene = scene;
      this.picture = picture;
      this.flights = new Map();
      figure.querySelector('svg')?.remove();
      figure.insertAdjacentHTML('afterbegin', '<svg class="stage-picture"><g></g><g></g><g></g><g></g></svg>');
      this.svg = figure.firstElementChild;
      this.svg.setAttribute('viewBox', `0 0 ${picture.width} ${picture.height}`);
      this.svg.setAttribute('role', onMachineClick ? 'group' : 'img');
      this.svg.setAttribute('aria-label', 'The cluster. A description follows.');
      this.svg.style.setProperty('--least-height', picture.height * 0.8 + 'px');
      const [behind, flightLayer, front, labelLayer] = this.svg.children;
      this.flightLayer = flightLayer;
      this.labelLayer = labelLayer;
      this.labelLayer.setAttribute('aria-hidden', 'true');
      this.nodes = scene.elements.map((element, i) => this.createNode(element.behind ? behind : front, picture.elements[i]));
      if (onMachineClick) {
        this.makeMachinesClickable(onMachineClick);
      }
    }

    createNode(layer, placement) {
      const group = appendMarkup(layer, `<g aria-hidden="true" transform="translate(${placement.x ?? 0} ${placement.y ?? 0})"></g>`);
      return {group, drawing: 0, dimmed: false};
    }

    makeMachinesClickable(onMachineClick) {
      const machines = new Set(this.scene.elements.filter(element => element.button).map(element => element.machine));
      this.scene.elements.forEach((element, i) => {
        const group = this.nodes[i].group;
        if (!machines.has(element.machine)) {
          return;
        }
        group.classList.add('clickable');
        group.addEventListener('click', () => onMachineClick(element.machine));
        if (!element.button) {
          return;
        }
        group.removeAttribute('aria-hidden');
        group.setAttribute('role', 'button');
        group.setAttribute('tabindex', '0');
        group.setAttribute('data-machine', element.machine);
        group.addEventListener('keydown', event => {
          if (event.key === 'Enter' || event.key === ' ') {
            event.preventDefault();
            onMachineClick(element.machine);
          }
        });
      });
    }

    /** Draws a frame: the cluster at frame.time through frame.lens, and frame.flights after frame.elapsed seconds. */
    draw(frame) {
      this.scene.elements.forEach((element, i) => this.drawElement(element, i, frame));
      const flying = new Set(frame.flights.filter(flight => flight.departs <= frame.elapsed && frame.elapsed <= flight.fades));
      for (const [flight, node] of this.flights) {
        if (!flying.has(flight)) {
          node.group.remove();
          node.label?.remove();
          this.flights.delete(flight);
        }
      }
      for (const flight of flying) {
        this.drawFlight(flight, frame.elapsed);
      }
    }

    drawElement(element, i, frame) {
      const node = this.nodes[i];
      const placement = this.picture.elements[i];
      const hidden = (element.only && !element.only.includes(frame.lens)) || (placement.gauge && frame.withoutTimers);
      const drawing = hidden ? 0 : placement.drawings[indexAt(element.changes, frame.time, time => time)];
      if (drawing !== node.drawing) {
        node.drawing = drawing;
        node.group.innerHTML = this.picture.drawings[drawing];
        if (drawing && placement.gauge) {
          const {path, x, y} = placement.gauge;
          node.line = appendMarkup(node.group, `<path class="gauge" d="${path}" pathLength="1"/>`);
          node.remaining = appendMarkup(node.group, `<text class="${placement.gauge.class}" x="${x}" y="${y}"></text>`);
        }
      }
      const dimmed = Boolean(frame.lens && element.lit && !element.lit.includes(frame.lens) && !frame.focus.includes(i));
      if (dimmed !== node.dimmed) {
        node.dimmed = dimmed;
        node.group.classList.toggle('dim', dimmed);
      }
      if (drawing && placement.gauge) {
        const [, start, deadline] = element.countdowns[indexAt(element.countdowns, frame.time, countdown => countdown[0])];
        const remaining = clamp(deadline - frame.time, 0, deadline - start);
        node.line.setAttribute('stroke-dashoffset', 1 - remaining / (deadline - start));
        setText(node.remaining, remaining.toFixed(deadline - start < 5 ? 2 : 0) + ' s');
      }
    }

    drawFlight(flight, elapsed) {
      if (!this.flights.has(flight)) {
        this.flights.set(flight, this.createFlight(flight));
      }
      const node = this.flights.get(flight);
      const arrived = elapsed >= flight.arrives;
      const share = arrived ? 1 : (elapsed - flight.departs) / (flight.arrives - flight.departs);
      const eased = share * share * (3 - 2 * share);
      const point = node.trail.getPointAtLength(eased * node.length);
      node.trail.setAttribute('stroke-dashoffset', 1 - eased);
      node.dot.setAttribute('transform', `translate(${point.x} ${point.y})`);
      node.dot.setAttribute('display', arrived ? 'none' : 'inline');
      node.end.setAttribute('display', arrived ? 'inline' : 'none');
    }

    createFlight(flight) {
      const route = this.picture.routes[flight.route];
      const group = appendMarkup(this.flightLayer, `<g class="flight travelling ${flight.style}"></g>`);
      group.classList.toggle('periodic', Boolean(flight.lens));
      const trail = appendMarkup(group, `<path class="trail" d="${route.path}" pathLength="1"/>`);
      return {
        group,
        trail,
        length: trail.getTotalLength(),
        dot: appendMarkup(group, '<circle class="dot" r="6"/>'),
        end: appendMarkup(group, route.end),
        label: flight.label ? appendMarkup(this.labelLayer, this.picture.labels[flight.label]) : null,
      };
    }

    /**
     * Returns the height in the window of what a step is about. That is the first of these that the picture shows: its messages,
     * its focus, the timers, and what changes in the step. It is NaN if there is none.
     */
    middleOf(step) {
      const routes = (step.still.flights ?? []).map(flight => appendMarkup(this.flightLayer, `<path d="${this.picture.routes[flight.route].path}"/>`));
      const groupsWhere = condition => this.nodes.filter((node, i) => condition(this.scene.elements[i], i)).map(node => node.group);
      const isInStep = time => time > 0 && step.shots[0].from <= time && time <= step.shots.at(-1).to;
      const candidates = [
        routes,
        groupsWhere((element, i) => step.focus?.includes(i)),
        groupsWhere(element => element.countdowns),
        groupsWhere(element => element.machine && element.changes.some(isInStep)),
      ];
      const boxesOf = nodes => nodes.map(node => node.getBoundingClientRect()).filter(box => box.width + box.height > 0);
      const boxes = candidates.map(boxesOf).find(shown => shown.length > 0) ?? [];
      routes.forEach(route => route.remove());
      return (Math.min(...boxes.map(box => box.top)) + Math.max(...boxes.map(box => box.bottom))) / 2;
    }

    /** Returns the text of the picture as sentences: one for each machine, and one for each thing outside machines. */
    describe() {
      const textOf = group => [...group.querySelectorAll('text')].map(text => text.textContent).join(', ');
      const sentences = new Map();
      this.scene.elements.forEach((element, i) => {
        const text = textOf(this.nodes[i].group);
        const key = element.machine ?? i;
        if (text) {
          sentences.set(key, [...(sentences.get(key) ?? []), text]);
        }
      });
      const messages = [...this.labelLayer.children].map(label => 'Message: ' + textOf(label));
      return [...[...sentences.values()].map(texts => texts.join('; ')), ...messages];
    }
  }

  /** Returns a text as nodes, so that no line ends at the hyphen of a name such as worker-1. */
  function keepNamesTogether(text) {
    return text.split(/(\b[a-z]+-\d\w*)/).map((piece, i) => (i % 2 === 1 ? createElement('span', {class: 'stage-name'}, piece) : piece));
  }

  /** Returns a command with its output, in which the deciding lines are marked. */
  function createCommand(command) {
    const output = command.output ?? [];
    const lines = output.map((line, i) => createElement(command.deciding?.includes(i) ? 'mark' : 'span', {}, line));
    const attributes = {class: 'stage-command', tabindex: '0', role: 'group', 'aria-label': 'The command and its output'};
    const block = createElement('div', attributes, createElement('b', {}, '$ ' + command.text), ...lines);
    lines.forEach(line => line.classList.toggle('long', line.textContent.length > LONG_LINE));
    block.classList.toggle('columns', output.some(line => /\S {2,}\S/.test(line)));
    return block;
  }

  function createIconButton(icon, label, onClick) {
    const button = createElement('button', {type: 'button', class: 'stage-' + icon});
    setIcon(button, icon, label);
    button.addEventListener('click', onClick);
    return button;
  }

  function setIcon(button, icon, label) {
    if (button.title !== label) {
      button.title = label;
      button.setAttribute('aria-label', label);
      button.innerHTML = `<svg viewBox="0 0 16 16" aria-hidden="true"><path d="${ICONS[icon]}"/></svg>`;
    }
  }

  /** The player. Its cues are the shots of the steps that are offered, one after the other. */
  class Stage {
    #host;
    #options;
    #scene;
    #view;
    #parts = {};
    #items = []; // the list item of each step
    #sequence = []; // the indexes of the steps that are offered
    #cues = [];
    #lens = null; // the lens that the reader chose
    #limit = Infinity;
    #position = 0; // seconds on the screen since the first cue began
    #frame = null;
    #animation = 0; // the pending request for an animation frame
    #playing = false;
    #goal = null; // the last step and the resolver of a pending playSteps

    constructor(host, scene, options) {
      this.#host = host;
      this.#options = {stepList: true, caption: true, lensSwitch: true, autoplay: false, ...options};
      this.#createParts();
      this.load(scene);
      // The change is deferred, because it changes the size that is being observed.
      new ResizeObserver(() => requestAnimationFrame(() => this.#fitWidth())).observe(host);
      if (this.#options.autoplay && !reducedMotion.matches) {
        this.#play();
      }
    }

    /** Shows another run, at its beginning. */
    load(scene) {
      this.#interrupt();
      this.#scene = scene;
      this.#lens = null;
      this.#limit = Infinity;
      this.#view = null;
      this.#frame = null;
      this.#items = scene.steps.map((step, i) => this.#createItem(step, i));
      this.#parts.steps.replaceChildren(...this.#items);
      this.#parts.lenses.replaceChildren(...[{lens: null, name: 'Whole story'}, ...scene.lenses].map(lens => this.#createLensButton(lens)));
      this.#fitWidth();
      this.#offerSteps();
      this.#showTime(0);
    }

    /** Shows the still picture of a step, paused. */
    showStep(index) {
      this.#interrupt();
      this.#showStill(index);
    }

    /** Shows the picture just before a step begins, without the timers, which would give the step away. */
    showStart(index) {
      this.#interrupt();
      const step = this.#scene.steps[index];
      if (!step) {
        return;
      }
      const previous = this.#sequence.findLast(i => i < index) ?? -1;
      this.#position = this.#endOf(previous);
      this.#show({time: Math.max(step.shots[0].from - TICK, 0), step: previous, lens: step.lens, focus: [], withoutTimers: true});
    }

    /**
     * Plays steps, and ends with the still of the last. With reduced motion, it shows the still of the first, and the reader
     * steps on. The promise gives true when the last step has been shown, and false if another call comes first.
     */
    playSteps(first, last) {
      this.#interrupt();
      last = Math.min(last, this.#limit, this.#scene.steps.length - 1);
      if (first > last) {
        return Promise.resolve(true);
      }
      if (this.#lens && !(this.#sequence.includes(first) && this.#sequence.includes(last))) {
        this.#lens = null;
        this.#offerSteps();
      }
      return new Promise(resolve => {
        this.#goal = {last, resolve};
        if (reducedMotion.matches) {
          this.#showStill(first);
        } else {
          this.#position = this.#beginningOf(first);
          this.#play();
        }
      });
    }

    /** Hides the steps after the given one, and keeps the reader from reaching them. Infinity lifts the limit. */
    limitTo(index) {
      this.#limit = index;
      this.#offerSteps();
      if (this.#frame.step > index) {
        this.showStart(index + 1);
      } else {
        this.#updateControls();
      }
    }

    /** Shows the cluster at a time of the run, paused. */
    seek(seconds) {
      this.#interrupt();
      this.#showTime(seconds);
    }

    pause() {
      cancelAnimationFrame(this.#animation);
      this.#playing = false;
      if (this.#frame) {
        this.#updateControls();
        this.#describe();
      }
    }

    /** Shows the cluster at a time of the run, and repeats the periodic requests of that time. */
    idle(seconds) {
      this.seek(seconds);
      this.#loop();
    }

    #createParts() {
      const parts = this.#parts;
      parts.lenses = createElement('div', {class: 'stage-lenses', role: 'group', 'aria-label': 'Lens'});
      parts.lenses.hidden = !this.#options.lensSwitch;
      parts.description = createElement('ul', {class: 'stage-unseen', 'aria-label': 'What the picture shows'});
      parts.figure = createElement('div', {class: 'stage-figure', tabindex: '0', role: 'group', 'aria-label': 'Picture'}, parts.description);
      parts.now = createElement('p', {class: 'stage-now', 'aria-live': 'polite'});
      parts.play = createIconButton('play', 'Play', () => this.#togglePlaying());
      parts.previous = createIconButton('previous', 'Previous step', () => this.#stepBy(-1));
      parts.next = createIconButton('next', 'Next step', () => this.#stepBy(1));
      parts.scrubber = createElement('input', {class: 'stage-scrubber', type: 'range', min: '0', step: 'any', 'aria-label': 'Position'});
      parts.scrubber.addEventListener('input', () => this.#scrub(Number(parts.scrubber.value)));
      parts.clock = createElement('span', {class: 'stage-clock'});
      parts.pace = createElement('span', {class: 'stage-pace'});
      const time = createElement('span', {class: 'stage-time'}, parts.clock, parts.pace);
      const controls = createElement('div', {class: 'stage-controls'}, parts.now, parts.play, parts.previous, parts.next, parts.scrubber, time);
      parts.steps = createElement('ol', {class: 'stage-steps', 'aria-label': 'Steps'});
      parts.player = createElement('div', {class: 'stage-player'}, parts.lenses, parts.figure, controls, parts.steps);
      parts.player.classList.toggle('without-list', !this.#options.stepList);
      parts.player.classList.toggle('without-caption', !this.#options.caption);
      parts.player.addEventListener('keydown', event => this.#handleKey(event));
      this.#host.replaceChildren(parts.player);
    }

    #createItem(step, index) {
      const button = createElement('button', {type: 'button'}, ...keepNamesTogether(step.sentence));
      button.tabIndex = this.#options.stepList ? 0 : -1;
      button.addEventListener('click', () => {
        this.pause();
        this.#showStill(index);
      });
      const item = createElement('li', {class: 'stage-step'}, button);
      if (step.reason) {
        item.append(createElement('p', {class: 'stage-reason'}, ...keepNamesTogether(step.reason)));
      }
      if (step.command) {
        item.append(createCommand(step.command));
      }
      return item;
    }

    #createLensButton({lens, name}) {
      const button = createElement('button', {type: 'button', 'data-lens': lens ?? ''}, name);
      button.addEventListener('click', () => this.#chooseLens(lens));
      return button;
    }

    /** Chooses the picture and the arrangement for the host's width. */
    #fitWidth() {
      const width = this.#host.clientWidth || innerWidth;
      const picture = width < NARROW_BELOW ? this.#scene.narrow : this.#scene.wide;
      this.#parts.player.classList.toggle('narrow', width < NARROW_BELOW);
      this.#parts.player.classList.toggle('side-by-side', width >= SIDE_BY_SIDE_FROM && this.#options.stepList);
      if (this.#view?.picture !== picture) {
        this.#view = new PictureView(this.#parts.figure, this.#scene, picture, this.#options.onMachineClick);
        if (this.#frame) {
          this.#view.draw(this.#frame);
        }
      }
    }

    /** Decides which steps the lens and the limit leave, and lines up their shots. */
    #offerSteps() {
      this.#sequence = [];
      this.#cues = [];
      let begin = 0;
      this.#scene.steps.forEach((step, index) => {
        const fitsLens = this.#lens ? step.action || step.lens === this.#lens : !step.aside;
        const offered = fitsLens && index <= this.#limit;
        this.#items[index].hidden = !offered;
        if (!offered) {
          return;
        }
        this.#sequence.push(index);
        for (const shot of step.shots) {
          this.#cues.push({step: index, shot, begin, end: begin + shot.seconds});
          begin += shot.seconds;
        }
      });
      this.#parts.scrubber.max = begin;
      this.#parts.scrubber.disabled = begin === 0;
    }

    #beginningOf(step) {
      return this.#cues.find(cue => cue.step >= step)?.begin ?? this.#endOf(Infinity);
    }

    #endOf(step) {
      return this.#cues.findLast(cue => cue.step <= step)?.end ?? 0;
    }

    /** Returns the position at which a cue shows a time of the run, or comes closest to it. */
    #positionIn(cue, time) {
      const {from, to, seconds, moving} = cue.shot;
      return cue.begin + (to > from ? clamp((time - from) / (to - from), 0, 1) * seconds * moving : 0);
    }

    #chooseLens(lens) {
      this.pause();
      this.#lens = lens;
      this.#offerSteps();
      const steps = this.#scene.steps;
      const own = this.#sequence.filter(index => !lens || steps[index].lens === lens);
      if (own.length > 0) {
        this.#showStill(own.find(index => steps[index].still.to >= this.#frame.time) ?? own.at(-1));
      } else {
        this.#showTime(this.#frame.time);
        this.#loop();
      }
    }

    #showStill(index) {
      const step = this.#scene.steps[index];
      if (!step || index > this.#limit) {
        return;
      }
      if (!this.#sequence.includes(index)) {
        this.#lens = step.aside ? step.lens : null;
        this.#offerSteps();
      }
      const {to, decimals, flights} = step.still;
      this.#position = this.#beginningOf(index);
      this.#show({time: to, step: index, decimals, flights});
      if (this.#goal && index >= this.#goal.last) {
        this.#settleGoal(true);
      }
    }

    #showTime(seconds) {
      const hidden = this.#scene.steps[this.#limit + 1];
      const time = clamp(seconds, 0, hidden ? Math.max(hidden.shots[0].from - TICK, 0) : this.#scene.length);
      const cue = this.#cues.findLast(candidate => candidate.shot.from <= time);
      this.#position = cue ? this.#positionIn(cue, time) : 0;
      this.#show({time, step: cue?.step ?? -1});
    }

    #showPosition() {
      const cue = this.#cues[indexAt(this.#cues, this.#position, candidate => candidate.begin)];
      const {from, to, seconds, moving, pace, decimals, flights} = cue.shot;
      const elapsed = Math.min(this.#position - cue.begin, seconds);
      const time = elapsed >= seconds * moving ? to : from + ((to - from) * elapsed) / (seconds * moving);
      this.#show({time, step: cue.step, pace, decimals, flights, elapsed});
    }

    /** Puts a frame on the screen. Its lens and focus are those of its step, unless it or the reader says otherwise. */
    #show(wanted) {
      const step = this.#scene.steps[wanted.step];
      const previous = this.#frame;
      const frame = {elapsed: 0, focus: step?.focus ?? [], ...wanted};
      frame.lens = this.#lens ?? wanted.lens ?? step?.lens;
      frame.flights = (wanted.flights ?? []).filter(flight => !flight.lens || flight.lens === frame.lens);
      this.#frame = frame;
      this.#view.draw(frame);
      this.#updateControls();
      if (frame.step !== previous?.step) {
        this.#markCurrentStep();
        this.#scrollToStep();
        this.#host.dispatchEvent(new CustomEvent('stagestep', {detail: frame.step}));
      }
      if (!this.#playing) {
        this.#describe();
      }
      if (frame.time !== previous?.time) {
        this.#host.dispatchEvent(new CustomEvent('stagetime', {detail: frame.time}));
      }
    }

    #updateControls() {
      const parts = this.#parts;
      const frame = this.#frame;
      setText(parts.clock, formatClock(frame.time, frame.decimals));
      setText(parts.pace, frame.pace ?? '');
      setIcon(parts.play, this.#playing ? 'pause' : 'play', this.#playing ? 'Pause' : 'Play');
      parts.play.hidden = reducedMotion.matches;
      parts.play.setAttribute('aria-disabled', this.#cues.length === 0);
      parts.previous.setAttribute('aria-disabled', this.#neighbor(-1) === undefined);
      parts.next.setAttribute('aria-disabled', this.#neighbor(1) === undefined);
      parts.scrubber.value = this.#position;
      parts.scrubber.setAttribute('aria-valuetext', formatClock(frame.time, 0));
      for (const button of parts.lenses.children) {
        button.setAttribute('aria-pressed', button.dataset.lens === (this.#lens ?? ''));
        button.classList.toggle('in-use', button.dataset.lens === frame.lens);
      }
    }

    #markCurrentStep() {
      const list = this.#parts.steps;
      const item = this.#items[this.#frame.step];
      list.querySelector('[aria-current]')?.removeAttribute('aria-current');
      this.#parts.now.replaceChildren(...keepNamesTogether(this.#scene.steps[this.#frame.step]?.sentence ?? ''));
      item?.setAttribute('aria-current', 'step');
    }

    /** Scrolls the list and the picture to the current step. That needs a layout, so during play it waits until the frame is drawn. */
    #scrollToStep() {
      const scroll = () => {
        this.#scrollList(this.#items[this.#frame.step]);
        this.#scrollPicture(this.#scene.steps[this.#frame.step]);
      };
      if (this.#playing) {
        setTimeout(scroll);
      } else {
        scroll();
      }
    }

    #scrollList(item) {
      const list = this.#parts.steps;
      if (!item) {
        return;
      }
      if (item.offsetTop < list.scrollTop || item.offsetTop + item.offsetHeight > list.scrollTop + list.clientHeight) {
        list.scrollTop = item.offsetTop - Math.max((list.clientHeight - item.offsetHeight) / 3, 0);
      }
      const block = item.querySelector('.stage-command');
      const mark = block?.querySelector('mark');
      if (mark) {
        block.scrollTop += mark.getBoundingClientRect().bottom - block.getBoundingClientRect().bottom + block.clientHeight / 3;
      }
    }

    /** Where the picture is taller than its frame, scrolls to what a step is about. */
    #scrollPicture(step) {
      const figure = this.#parts.figure;
      if (!step || !this.#parts.player.classList.contains('narrow') || figure.scrollHeight <= figure.clientHeight) {
        return;
      }
      const distance = this.#view.middleOf(step) - figure.getBoundingClientRect().top - figure.clientHeight / 2;
      if (!Number.isNaN(distance)) {
        figure.scrollBy({top: distance, behavior: this.#playing ? 'smooth' : 'instant'});
      }
    }

    #describe() {
      this.#parts.description.replaceChildren(...this.#view.describe().map(sentence => createElement('li', {}, sentence)));
    }

    /** Calls a function before each frame with the seconds since the one before, until the stage pauses. */
    #animate(advance) {
      cancelAnimationFrame(this.#animation);
      let before = null;
      const onFrame = now => {
        const longestStep = 0.25; // A tab that was in the background goes on where it was.
        const seconds = Math.min((now - (before ?? now)) / 1000, longestStep);
        before = now;
        this.#animation = requestAnimationFrame(onFrame);
        advance(seconds);
      };
      this.#animation = requestAnimationFrame(onFrame);
    }

    #play() {
      if (this.#cues.length === 0) {
        return;
      }
      this.#playing = true;
      this.#animate(seconds => {
        const last = this.#sequence.findLast(index => index <= (this.#goal?.last ?? Infinity));
        this.#position += seconds;
        if (this.#position < this.#endOf(last)) {
          this.#showPosition();
          return;
        }
        this.pause();
        this.#showStill(last);
        this.#position = this.#endOf(last);
        this.#updateControls();
        this.#settleGoal(true);
      });
      this.#showPosition();
    }

    #loop() {
      const time = this.#frame.time;
      const loop = this.#scene.loops.findLast(candidate => candidate.from <= time && time <= candidate.to);
      this.#frame = {...this.#frame, lens: this.#lens};
      this.#view.draw(this.#frame);
      this.#updateControls();
      if (!loop || reducedMotion.matches) {
        return;
      }
      const lenses = this.#lens ? [this.#lens] : IDLE_LENSES;
      const frame = this.#frame;
      frame.flights = loop.flights.filter(flight => lenses.includes(flight.lens));
      frame.pace = 'time stands still';
      this.#playing = true; // so that the button can stop the motion
      this.#updateControls();
      this.#animate(seconds => {
        frame.elapsed = (frame.elapsed + seconds) % loop.seconds;
        this.#view.draw(frame);
      });
    }

    #togglePlaying() {
      if (this.#playing) {
        this.pause();
        return;
      }
      if (this.#position >= this.#endOf(Infinity)) {
        this.#position = 0;
      }
      this.#play();
    }

    #scrub(position) {
      this.pause();
      this.#position = position;
      this.#showPosition();
    }

    /** Returns the offered step before (-1) or after (1) the current one, or undefined. */
    #neighbor(direction) {
      const current = this.#frame.step;
      return direction > 0 ? this.#sequence.find(index => index > current) : this.#sequence.findLast(index => index < current);
    }

    #stepBy(direction) {
      const index = this.#neighbor(direction);
      if (index !== undefined) {
        this.pause();
        this.#showStill(index);
      }
    }

    /** The arrow keys go from step to step, and the space bar plays and pauses where it does not press a button. */
    #handleKey(event) {
      if (event.altKey || event.ctrlKey || event.metaKey || event.target.closest('.stage-command')) {
        return;
      }
      if (event.key === 'ArrowLeft' || event.key === 'ArrowRight') {
        this.#stepBy(event.key === 'ArrowLeft' ? -1 : 1);
        event.preventDefault();
      } else if (event.key === ' ' && [this.#parts.scrubber, this.#parts.figure].includes(event.target) && !reducedMotion.matches) {
        this.#togglePlaying();
        event.preventDefault();
      }
    }

    #interrupt() {
      this.pause();
      this.#settleGoal(false);
    }

    #settleGoal(reached) {
      const goal = this.#goal;
      this.#goal = null;
      goal?.resolve(reached);
    }
  }

  window.createStage = (host, scene, options) => new Stage(host, scene, options);
})();
