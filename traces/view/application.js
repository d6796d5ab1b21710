// This script draws a run of an application as a table, with a column for each lane and a row for each event.
(() => {
  const KINDS = ['log', 'call', 'lock', 'fault'], CALL = 1, BEGIN = 1, END = 2, FOLD_MIN = 4;
  const byId = (id) => document.getElementById(id);
  const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
  const {title, property, rows, first, omitted, story} = JSON.parse(byId('data').textContent);

  const seconds = (micros) => (micros / 1e6).toFixed(3);
  rows.forEach((row, i) => { row.at = first + i; });
  const hidden = new Set(story?.hidden), pins = new Map(story?.sentences.map((sentence, i) => [sentence.at, i + 1]));

  const byName = new Map();
  for (const row of rows.filter((row) => row.lane && !byName.has(row.lane))) byName.set(row.lane, {name: row.lane, server: row.server});
  const lanes = [...byName.values()].sort((a, b) => !a.server - !b.server || a.name.localeCompare(b.name, 'en', {numeric: true}));
  for (const lane of lanes) add(byId('lanes'), 'th', {textContent: lane.name});
  byId('table').style.minWidth = 100 + 150 * lanes.length + 'px';

  function addRow(at, micros) {
    const line = add(byId('rows'), 'tr', {id: 'row-' + at}), time = add(line, 'td', {textContent: seconds(micros)});
    if (pins.has(at)) add(time, 'span', {className: 'pin', textContent: pins.get(at)});
    return line;
  }
  const addBanner = (at, micros, className, textContent) => add(addRow(at, micros), 'td', {className, textContent, colSpan: lanes.length || 1});

  let showsAll = false;
  const unfolded = new Set();
  function addFold(folded) {
    const cell = addBanner('fold-' + folded[0].at, folded[0].time, 'folded', '');
    const names = [...new Set(folded.map((row) => row.lane))].join(', ');
    add(cell, 'button', {textContent: `\u25b8 ${folded.length} more rows of ${names}`}).addEventListener('click', () => {
      for (const row of folded) unfolded.add(row.at);
      drawRows();
    });
  }
  function drawRows() {
    const shown = rows.filter((row) => showsAll || !hidden.has(row.at)), begun = new Set();
    for (const lane of lanes) lane.open = new Map();
    // A span that ends without a beginning was open before the first row.
    for (const row of shown.filter((row) => row.lane)) {
      if (row.phase === BEGIN) begun.add(row.span);
      if (row.phase === END && !begun.has(row.span)) byName.get(row.lane).open.set(row.span, KINDS[row.kind]);
    }
    // Calls and log lines that are far from the story's rows are folded, so that the story fits on a screen.
    const isNear = (i) => [shown[i - 1], shown[i], shown[i + 1]].some((row) => !row || pins.has(row.at) || row.quoted);
    const folds = (i) => story && i < shown.length && shown[i].lane && shown[i].kind <= CALL && !isNear(i) && !unfolded.has(shown[i].at);
    let foldEnd = 0;
    byId('rows').textContent = '';
    for (const [i, row] of shown.entries()) {
      const own = byName.get(row.lane);
      if (i >= foldEnd) {
        let end = i;
        while (folds(end)) ++end;
        if (end - i >= FOLD_MIN) addFold(shown.slice(i, foldEnd = end));
      }
      if (!own) {
        const names = lanes.filter((lane) => lane.server === row.server).map((lane) => lane.name).join(' or ');
        const place = row.server ? ` at ${names || 'server-' + row.server}` : '';
        addBanner(row.at, row.time, 'note', row.text ? `fault: ${row.text}${place}` : 'no further fault begins');
        continue;
      }
      if (row.phase === BEGIN) own.open.set(row.span, KINDS[row.kind]);
      const line = i < foldEnd ? null : addRow(row.at, row.time);
      for (const lane of line ? lanes : []) {
        const cell = add(line, 'td', lane === own ? {textContent: row.text, className: row.quoted ? 'quoted' : KINDS[row.kind]} : {});
        for (const kind of lane.open.values()) cell.classList.add('in-' + kind);
      }
      if (row.phase === END) own.open.delete(row.span);
    }
    if (story) addBanner(story.violation.at, story.violation.time, 'violated', 'The check fails here.');
  }
  function showFaults(isShown) {
    showsAll = isShown;
    drawRows();
  }
  function go(at) {
    const row = byId('row-' + Math.max(at, first)) || byId('rows').firstChild;
    document.querySelector('.chosen')?.classList.remove('chosen');
    row.classList.toggle('chosen', at >= first);
    row.scrollIntoView({block: 'center'});
  }

  byId('badge').textContent = property || 'no violation';
  byId('badge').className = 'badge ' + (story ? 'bad' : 'good');
  byId('title').textContent = title;
  byId('facts').textContent = omitted ? `${omitted} earlier rows are left out; replay prints them` : '';
  byId('quoted').hidden = !rows.some((row) => row.quoted);
  document.documentElement.classList.toggle('dark', window.matchMedia('(prefers-color-scheme: dark)').matches);
  if (story) showStory(story, {words: (text) => text, go, showFaults});
  drawRows();
  if (story) document.querySelector('main').scrollTop = byId('table').offsetHeight;
})();
