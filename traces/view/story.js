// This script shows the story with which the page of a failure begins. The pages of runs and of applications share it.
'use strict';
// `page` has the functions words(text), go(event) and showFaults(isShown), and may have time(micros).
function showStory(story, page) {
  const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));
  const box = document.getElementById('failure'), told = add(box, 'div', {className: 'told'});
  const list = add(told, 'ol', {ariaLabel: 'what happened'});
  const digits = story.violation.time - (story.sentences[0]?.time ?? 0) < 5000 ? 6 : 3;
  const timeOf = page.time ?? ((micros) => (micros / 1e6).toFixed(digits) + ' s');
  box.hidden = false;
  [...story.sentences, story.violation].forEach((sentence, i) => {
    const isViolation = sentence === story.violation, item = add(list, 'li', {className: isViolation ? 'violated' : ''});
    add(item, 'button', {className: 'pin', textContent: isViolation ? '!' : i + 1, title: 'show this event', disabled: sentence.at < 0})
      .addEventListener('click', () => page.go(sentence.at));
    add(item, 'time', {textContent: timeOf(sentence.time)});
    const text = add(item, 'span', {textContent: page.words(sentence.text)});
    if (isViolation && story.meaning) add(text, 'small', {textContent: page.words(story.meaning)});
  });
  if (story.hidden.length) {
    const label = add(told, 'label'), count = story.hidden.length;
    add(label, 'input', {type: 'checkbox', id: 'faults', ariaLabel: 'show the other faults'})
      .addEventListener('change', (e) => page.showFaults(e.target.checked));
    label.append(` Show the faults that this story does not involve (${count.toLocaleString('en')} ${count === 1 ? 'event' : 'events'})`);
  }
  const beside = story.tables.length ? add(box, 'div', {className: 'tabled'}) : null;
  for (const {title, head, rows} of story.tables) {
    const table = add(beside, 'table');
    add(table, 'caption', {textContent: page.words(title)});
    const first = add(table, 'tr');
    for (const text of head) add(first, 'th', {textContent: page.words(text)});
    for (const {cells, marked} of rows) {
      const row = add(table, 'tr', {className: marked ? 'marked' : ''});
      for (const text of cells) add(row, 'td', {textContent: page.words(text), className: text.length < 22 ? 'short' : ''});
    }
  }
}
