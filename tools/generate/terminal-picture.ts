const FONT_SIZE = 13;
const LINE_HEIGHT = 19;
/** The width of a character in a monospaced font, which is proportional to the font size. */
const CHARACTER_WIDTH = 0.602 * FONT_SIZE;
const MARGIN = 20;
const BAR_HEIGHT = 34;

/**
 * The text colors for the demo's headings, for commands and for all other lines. The start of a line selects its color.
 */
const STYLES = [
  { pattern: /^\[\d\d:\d\d\] /, fill: "#7ee787" },
  { pattern: /^\$ /, fill: "#79c0ff" },
  { pattern: /^/, fill: "#c9d1d9" },
] as const;

/** Renders a terminal transcript as an SVG image that needs no embedded font. */
export function terminalPicture(transcript: string, title: string): string {
  const lines = transcript.trimEnd().split("\n");
  const width = Math.ceil(Math.max(...lines.map(({ length }) => length)) * CHARACTER_WIDTH) + 2 * MARGIN;
  const height = BAR_HEIGHT + lines.length * LINE_HEIGHT + MARGIN;
  const texts = lines.map((line, index) => {
    const fill = STYLES.find(({ pattern }) => pattern.test(line))?.fill ?? "";
    const y = BAR_HEIGHT + (index + 1) * LINE_HEIGHT - 4;
    return `  <text xml:space="preserve" x="${String(MARGIN)}" y="${String(y)}" fill="${fill}">${escapeXml(line)}</text>`;
  });
  const dots = ["#ff5f56", "#ffbd2e", "#27c93f"].map(
    (fill, index) => `  <circle cx="${String(MARGIN + index * 18)}" cy="17" r="5.5" fill="${fill}"/>`,
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${String(width)}" height="${String(height)}" role="img" aria-label="${escapeXml(title)}">`,
    `  <rect width="100%" height="100%" rx="8" fill="#0d1117"/>`,
    ...dots,
    `  <g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, monospace" font-size="${String(FONT_SIZE)}">`,
    ...texts.filter((text) => !text.endsWith("></text>")),
    "  </g>",
    "</svg>",
    "",
  ].join("\n");
}

function escapeXml(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");
}
