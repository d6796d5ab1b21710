// This script follows the links on the page of tests/sim/recording/kept/outages*. The result goes into #result.
'use strict';
window.addEventListener('load', async () => {
  const failures = [];
  const check = (holds, what) => { if (!holds) failures.push(what); };
  const once = (target, type) => new Promise((done) => target.addEventListener(type, done, {once: true}));
  const follow = (link) => { link.click(); return once(window, 'hashchange'); };
  const bars = [...document.querySelectorAll('.track a.leader, .track a.outage')], summary = document.getElementById('summary');
  check(bars.length === 18 && !summary.hidden, 'it opens with nine leaders and nine outages');
  check(document.getElementById('badge').classList.contains('bad') && document.getElementById('cause').textContent.startsWith('Likely cause'), 'the headline names a cause');
  const ticks = () => document.querySelector('.track').textContent, before = ticks();
  document.getElementById('in').click();
  check(ticks() !== before && bars.some((bar) => bar.hidden), 'the axis zooms');
  document.getElementById('all').click();
  check(ticks() === before, 'the whole recording is back');
  for (const bar of bars) {
    await follow(bar);
    const frame = document.querySelector('iframe');
    await once(frame, 'load');
    const {meta, events} = JSON.parse(frame.contentDocument.getElementById('data').textContent);
    check(frame.contentWindow.lockstep.events > 0 && meta.byTime, 'the steps are drawn by time: ' + bar.title);
    const seconds = Number(bar.title.match(/^No leader for ([0-9.]+) s/)?.[1] ?? 0);
    check(events.time.reduce((a, b) => a + b) >= seconds * 1e6, 'the steps cover the outage: ' + bar.title);
  }
  await follow(document.querySelector('nav a'));
  check(!summary.hidden, 'the list is back');
  const textContent = failures.length ? 'FAILED: ' + failures.join('; ') : `PASSED ${bars.length} links`;
  document.body.append(Object.assign(document.createElement('pre'), {id: 'result', textContent}));
});
