// This script draws the timeline of an incident. The URL's fragment selects the item whose steps are shown.
'use strict';
(() => {
  const byId = (id) => document.getElementById(id);
  const data = JSON.parse(byId('data').textContent);
  const items = data.items.sort((a, b) => a.from - b.from);
  const whole = Math.max(data.until - data.from, 1), timeline = byId('timeline');
  let from = data.from, span = whole;  // This period is in view.
  const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
  const utc = (micros) => new Date(micros / 1000).toISOString().replace('T', ' ').slice(0, -1);
  const percent = (micros) => 100 * micros / span + '%';
  const amount = (value, unit) => (unit !== 'us' ? `${Number(value.toFixed(1)).toLocaleString('en')} ${unit}` :
    value >= 1e6 ? (value / 1e6).toFixed(2) + ' s' : Number((value / 1000).toPrecision(3)) + ' ms');

  function addLane(name, style = '') {
    const lane = add(timeline, 'div', {className: 'lane ' + style});
    add(lane, 'span', {textContent: name, title: name});
    const track = add(lane, 'div', {className: 'track'});
    add(lane, 'output');
    return track;
  }
  function addBars(track, some) {
    for (const item of some) item.bar = add(track, 'a', {href: item.href, className: item.kind, title: item.text, ariaLabel: item.text, draggable: false});
  }
  function addCharts(lane) {
    for (const track of data.tracks.filter((other) => other.lane === lane)) {
      const box = addLane(track.name, 'chart'), factor = track.unit === '/s' ? 1e6 / track.width : 1;
      track.points = track.values.map(([index, value]) => [index * track.width, value * factor]);
      track.canvas = add(box, 'canvas', {role: 'img'});
      track.output = box.nextSibling;
    }
  }
  function addMember(name) {
    const roles = addLane(name, 'first'), own = items.filter((item) => item.lane === name);
    roles.classList.add('roles');
    for (const role of data.spans.filter((other) => other.lane === name)) {
      role.label = role.kind;
      role.bar = add(roles, 'div', {className: role.kind, title: role.kind});
    }
    addBars(roles, own.filter((item) => item.kind === 'leader'));
    const troubles = own.filter((item) => item.kind !== 'leader');
    for (const label of new Set(troubles.map((item) => item.label))) addBars(addLane(label), troubles.filter((item) => item.label === label));
    addCharts(name);
  }

  items.forEach((item, i) => {
    item.href = '#item-' + i;
    const row = add(byId('items'), 'tr', {className: item.kind});
    add(add(row, 'td'), 'a', {href: item.href, textContent: utc(item.from)});
    add(row, 'td', {textContent: item.text});
  });
  const axis = addLane('UTC');
  const names = [...new Set([...items, ...data.spans, ...data.tracks].map((part) => part.lane))].sort((a, b) => a.localeCompare(b, 'en', {numeric: true}));
  addLane('clients', 'first').style.background = 'none';
  addCharts('clients');
  for (const name of names.filter((other) => !/^(member|clients)/.test(other))) addBars(addLane(name), items.filter((item) => item.lane === name));
  names.filter((name) => name.startsWith('member')).forEach(addMember);

  function drawAxis(pixel) {
    const DAY = 86400, wanted = 110 * pixel / 1e6;
    const seconds = [.1, .2, .5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600].find((unit) => unit >= wanted);
    const step = 1e6 * (seconds || Math.ceil(wanted / DAY) * DAY);
    axis.textContent = '';
    for (let t = Math.ceil(from / step) * step; t < from + span - 80 * pixel; t += step) {
      const textContent = span > DAY * 1e6 ? utc(t).slice(5, 16) : utc(t).slice(11, step < 1e6 ? 21 : 19);
      add(axis, 'time', {textContent}).style.left = percent(t - from);
    }
  }

  function drawCharts() {
    // A scale has a least height, so that the noise of a healthy cluster stays flat.
    const LEAST = {'us': 100000, 'entries': 100, '/s': 1}, tops = new Map(), style = getComputedStyle(document.documentElement);
    for (const track of data.tracks) {
      track.seen = track.points.filter(([t]) => t + track.width > from && t < from + span);
      const most = track.seen.reduce((largest, [, value]) => Math.max(largest, value), 0);
      tops.set(track.name, Math.max(tops.get(track.name) || LEAST[track.unit], most));
      track.output.defaultValue = track.output.value = track.seen.length ? 'max ' + amount(most, track.unit) : '';
      track.canvas.ariaLabel = `${track.lane}, ${track.name}: ${track.output.value}`;
    }
    for (const {canvas, seen, name, width} of data.tracks) {
      const w = canvas.width = canvas.parentElement.clientWidth * devicePixelRatio, h = canvas.height = canvas.parentElement.clientHeight * devicePixelRatio;
      const pen = canvas.getContext('2d'), x = (t) => Math.round((t - from) / span * w);
      pen.fillStyle = style.getPropertyValue(name === 'errors' ? '--bad' : '--read');
      for (const [t, value] of seen) pen.fillRect(x(t), h, Math.max(1, x(t + width) - x(t)), -Math.ceil(h * value / tops.get(name)));
    }
  }

  function show(newFrom, newSpan) {
    span = newSpan;
    from = Math.min(Math.max(newFrom, data.from), data.from + whole - span);
    const pixel = span / Math.max(axis.clientWidth, 1);
    drawAxis(pixel);
    for (const part of [...items, ...data.spans]) {
      const left = Math.max(part.from, from), length = Math.min(part.until, from + span) - left;
      part.bar.hidden = length < 0;
      Object.assign(part.bar.style, {left: `min(${percent(left - from)}, 100% - 4px)`, width: percent(length)});
      part.bar.textContent = !(part.href && part.kind === 'leader') && length / pixel > 7.5 * part.label.length + 4 ? part.label : '';
    }
    drawCharts();
  }
  // `at` is the part of the width that stays in place.
  function zoom(factor, at = .5) {
    const wanted = Math.min(Math.max(span / factor, 500000), whole);
    show(from + at * (span - wanted), wanted);
  }

  let pointer = .5, drag = null, hasDragged = false;
  const partAt = (event) => Math.min(Math.max((event.clientX - axis.getBoundingClientRect().left) / axis.clientWidth, 0), 1);
  timeline.addEventListener('wheel', (event) => {
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    zoom(Math.exp(-event.deltaY * .003), partAt(event));
  }, {passive: false});
  timeline.addEventListener('pointerdown', (event) => { drag = {x: event.clientX, from}; hasDragged = false; });
  timeline.addEventListener('click', (event) => { if (hasDragged && event.detail) event.preventDefault(); });
  timeline.addEventListener('pointermove', (event) => {
    pointer = partAt(event);
    if (drag && event.buttons && (hasDragged ||= Math.abs(event.clientX - drag.x) > 3)) return show(drag.from - (event.clientX - drag.x) * span / axis.clientWidth, span);
    const time = from + pointer * span, pixel = span / axis.clientWidth;
    axis.nextSibling.value = utc(time).slice(11);
    for (const {seen, width, unit, output} of data.tracks) {
      const values = seen.filter(([t]) => t <= time + pixel && time < t + width).map(([, value]) => value);
      output.value = values.length ? amount(Math.max(...values), unit) : '';
    }
  });
  timeline.addEventListener('pointerleave', () => {
    for (const output of timeline.querySelectorAll('output')) output.value = output.defaultValue;
  });
  const keys = {w: () => zoom(1.5, pointer), s: () => zoom(1 / 1.5, pointer), a: () => show(from - span / 8, span), d: () => show(from + span / 8, span)};
  document.addEventListener('keydown', (event) => { if (!event.ctrlKey && !event.metaKey) keys[event.key.toLowerCase()]?.(); });
  byId('in').addEventListener('click', () => zoom(2));
  byId('out').addEventListener('click', () => zoom(.5));
  byId('all').addEventListener('click', () => show(data.from, whole));

  function select() {
    const item = items.find((other) => other.href === location.hash), steps = byId('steps');
    for (const other of items) other.bar.setAttribute('aria-current', String(other === item));
    byId('summary').hidden = Boolean(item);
    byId('selection').hidden = steps.hidden = !item;
    steps.textContent = '';
    if (!item) return;
    byId('selected').textContent = item.text;
    if (item.page >= 0) {
      add(steps, 'iframe', {title: 'steps', srcdoc: data.pages[item.page]});
    } else {
      const note = add(steps, 'p', {textContent: 'These steps did not fit into this page. To draw them, run view with '});
      const at = utc((item.stepsFrom + item.stepsUntil) / 2), seconds = (item.stepsUntil - item.stepsFrom) / 1e6;
      add(note, 'code', {textContent: `--at="${at}" --seconds=${seconds}`});
    }
    byId('selection').scrollIntoView();
  }

  const violation = items.find((item) => item.kind === 'violation');
  const [verdict, mood] = violation ? [violation.label, 'bad'] : data.headline.hasSuffered ? ['clients were affected', 'bad'] :
    items.some((item) => item.kind === 'trouble' || item.kind === 'error') ? ['degraded', 'open'] :
    items.some((item) => item.kind === 'warning') ? ['warnings', 'open'] : data.headline.isPartial ? ['partly recorded', 'open'] : ['healthy', 'good'];
  Object.assign(byId('badge'), {textContent: verdict, className: 'badge ' + mood});
  byId('impact').textContent = data.headline.impact;
  byId('cause').textContent = violation ? violation.text : data.headline.cause;
  byId('title').textContent = data.title;
  byId('facts').textContent = [`${utc(data.from)} to ${utc(data.until)} UTC`, ...data.facts, ...(violation ? [] : ['no violation'])].join(' · ');
  document.documentElement.classList.toggle('dark', window.matchMedia('(prefers-color-scheme: dark)').matches);
  if (violation && !location.hash) location.replace(violation.href);
  window.addEventListener('resize', () => show(from, span));
  window.addEventListener('hashchange', select);
  show(from, span);
  select();
})();
