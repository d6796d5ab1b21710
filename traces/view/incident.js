// This script draws the timeline of an incident. The URL's fragment selects the item whose steps are shown.
'use strict';
(() => {
  const byId = (id) => document.getElementById(id);
  const data = JSON.parse(byId('data').textContent);
  const items = data.items.sort((a, b) => a.from - b.from);
  const span = Math.max(data.until - data.from, 1);
  const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
  const utc = (micros) => new Date(micros / 1000).toISOString().replace('T', ' ').slice(0, -1);
  const percent = (micros) => 100 * micros / span + '%';

  function addLane(name) {
    const lane = add(byId('timeline'), 'div', {className: 'lane'});
    add(lane, 'span', {textContent: name});
    return add(lane, 'div', {className: 'track'});
  }
  const axis = addLane('UTC');
  const names = [...new Set(items.map((item) => item.lane))].sort((a, b) => a.localeCompare(b, 'en', {numeric: true}));
  const lanes = new Map(names.map((name) => [name, addLane(name)]));
  items.forEach((item, i) => {
    item.href = '#item-' + i;
    item.bar = add(lanes.get(item.lane), 'a', {href: item.href, className: item.kind, title: item.text, ariaLabel: item.text});
    Object.assign(item.bar.style, {left: percent(item.from - data.from), width: percent(item.until - item.from)});
    const row = add(byId('items'), 'tr', {className: item.kind});
    add(add(row, 'td'), 'a', {href: item.href, textContent: utc(item.from)});
    add(row, 'td', {textContent: item.text});
  });

  // Writes the labels that fit the window's width.
  function label() {
    const DAY = 86400, pixel = span / Math.max(axis.clientWidth, 1), wanted = 100 * pixel / 1e6;
    const seconds = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600].find((unit) => unit >= wanted);
    const step = 1e6 * (seconds || Math.ceil(wanted / DAY) * DAY);
    axis.textContent = '';
    for (let t = Math.ceil(data.from / step) * step; t < data.until - 70 * pixel; t += step) {
      const textContent = span > DAY * 1e6 ? utc(t).slice(5, 16) : utc(t).slice(11, 19);
      add(axis, 'time', {textContent}).style.left = percent(t - data.from);
    }
    for (const item of items) item.bar.textContent = (item.until - item.from) / pixel > 7.5 * item.label.length ? item.label : '';
  }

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
  }

  const violation = items.find((item) => item.kind === 'violation');
  byId('badge').textContent = violation ? violation.label : 'no violation';
  byId('badge').className = 'badge ' + (violation ? 'bad' : 'good');
  byId('title').textContent = data.title;
  byId('facts').textContent = [`${utc(data.from)} to ${utc(data.until)} UTC`, ...data.facts].join(' · ');
  document.documentElement.classList.toggle('dark', window.matchMedia('(prefers-color-scheme: dark)').matches);
  if (violation && !location.hash) location.replace(violation.href);
  window.addEventListener('resize', label);
  window.addEventListener('hashchange', select);
  label();
  select();
})();
