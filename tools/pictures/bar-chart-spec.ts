/** The length of a bar, and the text beside it. */
export interface Bar {
  readonly value: number;
  readonly label: string;
}

/** One measurement of both servers. */
export interface BarPair {
  readonly name: string;
  readonly Kvorum: Bar;
  readonly etcd: Bar;
}

/** A chart of Kvorum beside etcd. */
export interface BarChart {
  readonly title: string;
  /** The lines below the title. */
  readonly notes: readonly string[];
  /** Whether all pairs have one scale. Pairs of very different sizes need their own. */
  readonly scale: "shared" | "independent";
  readonly pairs: readonly BarPair[];
}

/** The colors of a chart in each theme. They differ in brightness too, for readers who cannot tell the hues apart. */
export const COLORS = {
  background: { light: "#ffffff", dark: "#1b1b1f" },
  text: { light: "#1f2328", dark: "#e6edf3" },
  note: { light: "#59636e", dark: "#a5aeb8" },
  Kvorum: { light: "#3451b2", dark: "#a8b1ff" },
  etcd: { light: "#e09a2b", dark: "#b9770e" },
} as const;

const SERVERS = ["Kvorum", "etcd"] as const;
/** With the labels around the bars, the text is still legible when a phone scales the chart down. */
const BAR_WIDTH_PX = 290;

/** Returns the Vega-Lite specification of a chart, in the light theme. */
export function barChartSpec({ title, notes, scale, pairs }: BarChart): object {
  const text = { color: COLORS.text.light, fontSize: 14 };
  const colors = { domain: SERVERS, range: SERVERS.map((server) => COLORS[server].light) };
  return {
    title: { text: title, subtitle: notes },
    background: COLORS.background.light,
    padding: 14,
    data: { values: pairs.flatMap((pair) => SERVERS.map((server) => ({ name: pair.name, server, ...pair[server] }))) },
    facet: { field: "name", sort: pairs.map(({ name }) => name), title: null },
    columns: 1,
    spacing: 12,
    resolve: { scale: { x: scale } },
    spec: {
      width: BAR_WIDTH_PX,
      height: { step: 18 },
      encoding: {
        x: { field: "value", type: "quantitative", axis: null, scale: { nice: false } },
        y: { field: "server", type: "nominal", sort: SERVERS, title: null },
      },
      layer: [
        { mark: "bar", encoding: { color: { field: "server", scale: colors, legend: null } } },
        { mark: { type: "text", align: "left", dx: 5, ...text }, encoding: { text: { field: "label" } } },
      ],
    },
    config: {
      aria: false,
      font: "Helvetica, Arial, sans-serif",
      view: { stroke: null },
      title: {
        ...text,
        fontSize: 17,
        anchor: "start",
        offset: 14,
        subtitleColor: COLORS.note.light,
        subtitleFontSize: 13,
        subtitlePadding: 6,
      },
      header: { labelAnchor: "start", labelColor: text.color, labelFontSize: text.fontSize, labelPadding: 3 },
      axis: { domain: false, ticks: false, labelColor: COLORS.note.light, labelFontSize: 13, labelPadding: 6 },
    },
  };
}
