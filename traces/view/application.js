// This script draws a run of an application as a table, with a column for each lane and a row for each event.
'use strict';
(() => {
  const KINDS = ['log', 'call', 'lock', 'fault'], BEGIN = 1, END = 2;
  const byId = (id) => document.getElementById(id);
  const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
  const {title, rows, omitted, violation} = JSON.parse(byId('data').textContent);

  // A span that ends without a beginning was open before the first row.
  const byName = new Map(), begun = new Set();
  for (const row of rows.filter((row) => row.lane)) {
    if (!byName.has(row.lane)) byName.set(row.lane, {name: row.lane, server: row.server, open: new Map()});
    if (row.phase === BEGIN) begun.add(row.span);
    if (row.phase === END && !begun.has(row.span)) byName.get(row.lane).open.set(row.span, KINDS[row.kind]);
  }
  const lanes = [...byName.values()].sort((a, b) => !a.server - !b.server || a.name.localeCompare(b.name, 'en', {numeric: true}));
  for (const lane of lanes) add(byId('lanes'), 'th', {textContent: lane.name});
  document.querySelector('table').style.minWidth = 100 + 150 * lanes.length + 'px';

  function addRow(micros) {
    const line = add(byId('rows'), 'tr');
    add(line, 'td', {textContent: (micros / 1e6).toFixed(3)});
    return line;
  }
  const addBanner = (micros, className, textContent) => add(addRow(micros), 'td', {className, textContent, colSpan: lanes.length});

  for (const row of rows) {
    const own = byName.get(row.lane);
    if (!own) {
      const names = lanes.filter((lane) => lane.server === row.server).map((lane) => lane.name).join(' or ');
      addBanner(row.time, 'note', row.server ? `${row.text} at ${names || 'server-' + row.server}` : row.text);
      continue;
    }
    if (row.phase === BEGIN) own.open.set(row.span, KINDS[row.kind]);
    const line = addRow(row.time);
    for (const lane of lanes) {
      const cell = add(line, 'td', {textContent: lane === own ? row.text : '', className: lane === own ? KINDS[row.kind] : ''});
      for (const kind of lane.open.values()) cell.classList.add('in-' + kind);
    }
    if (row.phase === END) own.open.delete(row.span);
  }

  byId('badge').textContent = violation ? violation.property : 'no violation';
  byId('badge').className = 'badge ' + (violation ? 'bad' : 'good');
  byId('title').textContent = title;
  byId('facts').textContent = omitted ? `${omitted} earlier rows are left out; replay prints them` : '';
  document.documentElement.classList.toggle('dark', window.matchMedia('(prefers-color-scheme: dark)').matches);
  if (violation) addBanner(violation.time, 'violation', `${violation.property}: ${violation.evidence}`).scrollIntoView();
})();
