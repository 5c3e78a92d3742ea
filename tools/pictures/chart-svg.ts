import { importSitePackage } from "../site/install.ts";
import { COLORS } from "./bar-chart-spec.ts";

interface Vega {
  readonly textMetrics: { width: (item: { readonly fontSize: number }, text: string) => number };
  readonly parse: (spec: object) => object;
  readonly View: new (runtime: object, options: { readonly renderer: "none" }) => { toSVG(): Promise<string> };
}

interface VegaLite {
  readonly compile: (spec: object) => { readonly spec: object };
}

/** The mean width of a character, in font sizes. Vega's own estimate of 0.8 would leave a third of a chart empty. */
const CHARACTER_WIDTH = 0.54;

/**
 * Draws a Vega-Lite specification as an SVG for both themes. It paints its own background, so it is also legible in a
 * browser that gives it another theme than its page.
 */
export async function chartSvg(spec: object): Promise<string> {
  const vega = (await importSitePackage("vega")) as Vega;
  const { compile } = (await importSitePackage("vega-lite")) as VegaLite;
  vega.textMetrics.width = ({ fontSize }, text) => CHARACTER_WIDTH * fontSize * text.length;
  const svg = await new vega.View(vega.parse(compile(spec).spec), { renderer: "none" }).toSVG();
  const rules = Object.values(COLORS).map(({ light, dark }) => `[fill="${light}"]{fill:${dark}}`);
  return svg.replace("</svg>", `<style>@media (prefers-color-scheme:dark){${rules.join("")}}</style></svg>\n`);
}
