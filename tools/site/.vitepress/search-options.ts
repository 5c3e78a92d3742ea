import type { DefaultTheme } from "vitepress";

/**
 * The search, which runs in the browser on an index that the build writes. VitePress sends the source text of these
 * functions to the browser, so they must not use anything outside themselves.
 */
export const SEARCH_OPTIONS: DefaultTheme.LocalSearchOptions = {
  detailedView: true,
  miniSearch: {
    options: {
      // A name such as `--quota-backend-bytes` or `spec.tls.mode` counts as a whole, and as its parts.
      tokenize: (text) =>
        (text.match(/[\p{L}\p{N}]+(?:[._-][\p{L}\p{N}]+)*/gu) ?? []).flatMap((name) =>
          /[._-]/.test(name) ? [name, ...name.split(/[._-]/)] : [name],
        ),
      // A result ranks higher for each word of the query that it has, so filler words must not count.
      processTerm: (term) =>
        /^(?:an?|the|is|are|my|our|i|we|do|how|to|from|of|in)$/i.test(term) ? undefined : term.toLowerCase(),
    },
    searchOptions: {
      // The parts of a name are common words, so a name that is found as a whole must outweigh them.
      boostTerm: (term) => (/[._-]/.test(term) ? 10 : 1),
      // The page that defines a name comes before those that use it, and the users' pages before the developers'.
      boostDocument: (id, term) => {
        if (/[._-]/.test(term) && /\/(?:reference\/|flags\.|monitoring\.)/.test(String(id))) return 4;
        return /\/(?:internals|repository)\//.test(String(id)) ? 0.5 : 1;
      },
      // Hundreds of metrics and variables begin with "etcd" or "kvorum", and "kvorum" is one letter from "quorum".
      prefix: (term) => term.length > 2 && !/^(?:etcd|kvorum)$/.test(term),
      fuzzy: (term) => (term.length > 4 && !/[._-]|^kvorum$/.test(term) ? 1 : false),
    },
  },
};
