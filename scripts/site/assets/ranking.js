// Adds up the scores that cluster/cli/manual/search.py has computed, as Index.search does there.
// A test compares the results of both.
"use strict";

class Ranking {
  constructor(index) {
    this.index = index;
    this.stopWords = new Set(index.stopWords);
    this.endings = index.endings.map(([ending, replacement]) => [new RegExp(ending), replacement]);
    // Maps, since readers can search for "constructor".
    this.synonyms = new Map(Object.entries(index.synonyms));
    this.scores = new Map(Object.entries(index.scores));
  }

  words(text) {
    const all = text.toLowerCase().match(new RegExp(this.index.word, "g")) ?? [];
    return all.filter((word) => !this.stopWords.has(word));
  }

  stem(word) {
    return this.endings.reduce((rest, [ending, other]) => rest.replace(ending, other), word);
  }

  knows(word) {
    return this.scores.has(this.stem(word)) || this.synonyms.has(this.stem(word));
  }

  /** Returns the commonest word that begins with `word`, or else differs from it in one letter. */
  closest(word) {
    const shortened = (text) => [text, ...[...text].map((_, at) => text.slice(0, at) + text.slice(at + 1))];
    const forms = new Set(word.length > 3 ? shortened(word) : []);
    return (
      this.index.vocabulary.find((known) => known.startsWith(word)) ??
      this.index.vocabulary.find((known) => shortened(known).some((form) => forms.has(form)))
    );
  }

  weights(question) {
    const { pair, weak } = this.index.weights;
    const stems = this.words(question).map((word) => this.stem(word));
    const weights = new Map(stems.map((term) => [term, this.index.weakTerms.includes(term) ? weak : 1]));
    stems.slice(1).forEach((second, at) => {
      const [first, both] = [stems[at], stems[at] + second];
      if (this.synonyms.has(both)) weights.set(first, weak).set(second, weak).set(both, 1);
      else if (!weights.has(both)) weights.set(both, pair * Math.min(weights.get(first), weights.get(second)));
    });
    return weights;
  }

  /** Returns the sums of pages (`kind` 0) or sections (1). A term and its synonyms count once. */
  sums(question, kind) {
    const sums = new Map();
    for (const [term, weight] of this.weights(question)) {
      const best = new Map();
      const others = (this.synonyms.get(term) ?? []).map((other) => [other, weight * this.index.weights.synonym]);
      for (const [each, share] of [[term, weight], ...others]) {
        const list = this.scores.get(each)?.[kind] ?? [];
        for (let at = 0; at < list.length; at += 2) {
          best.set(list[at], Math.max(best.get(list[at]) ?? 0, share * list[at + 1]));
        }
      }
      best.forEach((score, number) => sums.set(number, (sums.get(number) ?? 0) + score));
    }
    return sums;
  }

  /** Returns the best section of each page that has words of `question`, the best page first. */
  search(question) {
    const [ofPages, ofSections] = [this.sums(question, 0), this.sums(question, 1)];
    const { sections } = this.index;
    const best = new Map([...ofPages.keys()].map((top) => [top, { score: 0, hit: sections[top] }]));
    for (const [number, score] of [...ofSections].sort(([one], [other]) => one - other)) {
      const hit = sections[number];
      if (score > best.get(hit.top).score) best.set(hit.top, { score, hit });
    }
    return [...best]
      .map(([top, { score, hit }]) => ({ score: score + ofPages.get(top), hit }))
      .sort((one, other) => other.score - one.score || (one.hit.page < other.hit.page ? -1 : 1))
      .map(({ hit }) => hit);
  }
}
