// Shortens a set of labels so that different labels stay different. shorten.py does the same for static SVG.

const VALUE_MIN = 4; // a shorter value says too little without its key

// `cart=east:80` becomes `east:80`.
export function withoutKey(label) {
  const value = label.slice(label.indexOf("=") + 1);
  return [...value].length >= VALUE_MIN ? value : label;
}

const digitsOf = (text) => /[0-9]*$/.exec(text)[0].length;

// Ways to write a label in `length` characters, best first. A number at the end is the last thing to go.
// A long key keeps its end too, or `order19=paid` would become `order1…`, which reads as another key.
function* shortenings(label, length) {
  const texts = [withoutKey(label), label].map((text) => [...text]);
  const cut = (chars, tail) =>
    chars.length <= length ? chars : [...chars.slice(0, length - 1 - tail), "…", ...chars.slice(chars.length - tail)];
  const digits = Math.min(digitsOf(label), length - 2);
  const at = texts[1].indexOf("=");
  if (at >= 0 && at + digits >= length - 1) {
    const [key, value] = [texts[1].slice(0, at), texts[1].slice(at + 1)];
    const ending = Math.max(1, digitsOf(key.join("")));
    const tail = ending + 1 + value.length;
    if (value.length >= VALUE_MIN) yield cut(value, digits).join("");
    else if (tail <= length - 2) yield cut(texts[1], tail).join("");
    yield cut(key, Math.min(ending, length - 2)).join("");
  }
  for (const chars of texts) yield cut(chars, digits).join("");
  for (let tail = 0; tail < length; tail++) for (const chars of texts) yield cut(chars, tail).join("");
}

// Return a map from each label to a text of at most `length` characters, which must be at least 2.
// Labels that would look the same move on to their next shortenings together. As a last resort, they get letters,
// because a number would read as a part of the key.
export function shortenAll(labels, length) {
  const short = new Map();
  let open = [];
  for (const label of [...new Set(labels)].sort()) {
    if ([...label].length <= length) short.set(label, label);
    else open.push([label, shortenings(label, length)]);
  }
  const taken = new Set(short.values());
  const take = (label, text) => taken.add(text) && short.set(label, text);
  for (let round = 0; open.length && round < 2 * length + 2; round++) {
    for (const [text, rivals] of Map.groupBy(open, ([, texts]) => texts.next().value))
      if (rivals.length === 1 && !taken.has(text)) take(rivals[0][0], text);
    open = open.filter(([label]) => !short.has(label));
  }
  let number = 0;
  for (const [label] of open) {
    let text;
    do {
      const mark = `${number++}`.replace(/./g, (digit) => "abcdefghij"[digit]);
      text = `${[...label].slice(0, Math.max(0, length - 1 - mark.length)).join("")}~${mark}`;
    } while (taken.has(text));
    take(label, text);
  }
  return short;
}

// The names to write inside nodes. A long name becomes its initials and number, such as `L2` for `lieutenant2`.
// Words with the same initial keep two letters.
export function shortNames(names, length) {
  const initials = (name) => (name.match(/\p{L}+|[0-9]+/gu) ?? []).map((p) => (/^[0-9]/.test(p) ? p : [...p][0]));
  const start = (name) => (/^\p{L}+$/u.test(name) ? [...name][0].toUpperCase() + ([...name][1] ?? "") : "");
  const works = (texts) => new Set(texts).size === names.length && texts.every((text) => text && text.length <= length);
  const texts = [(name) => initials(name).join("").toUpperCase(), start]
    .map((shorten) => names.map((name) => (name.length <= length ? name : shorten(name))))
    .find(works);
  return texts ? new Map(names.map((name, i) => [name, texts[i]])) : shortenAll(names, length);
}
