import { init, type LineSeriesOption, type XAXisComponentOption, type YAXisComponentOption } from "echarts";
import type { Axis, Curve } from "./axis.ts";
import { curveValues, type Results } from "./results.ts";

const COLUMNS = 3;
const PANEL_WIDTH = 290;
const PANEL_HEIGHT = 190;
const LEGEND_HEIGHT = 34;
/** The background is transparent, and these colors are readable on both white and black. */
const TEXT_COLOR = "#768390";
const GRID_COLOR = "rgba(118,131,144,0.25)";
const SERVER_COLORS = ["#2f81f7", "#d9730d"];
/**
 * A panel gets a logarithmic y-axis if its values are positive and the largest is at least this multiple of the
 * smallest. With both axes logarithmic, linear growth is a straight line.
 */
const MIN_LOG_SPAN = 5;

const COMPACT_NUMBER_FORMAT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const AXIS_LABEL_STYLE = {
  color: TEXT_COLOR,
  formatter: (value: number): string => COMPACT_NUMBER_FORMAT.format(value),
};

/** Draws one small panel for each curve that is not marked as a detail, and returns the SVG. */
export function chart(axis: Axis, results: Results): string {
  const curves = axis.curves.filter(({ isDetail }) => isDetail !== true);
  const left = (panel: number): number => (panel % COLUMNS) * PANEL_WIDTH;
  const top = (panel: number): number => LEGEND_HEIGHT + Math.floor(panel / COLUMNS) * PANEL_HEIGHT;
  const size = { width: COLUMNS * PANEL_WIDTH, height: top(curves.length - 1) + PANEL_HEIGHT };
  const drawing = init(undefined, undefined, { renderer: "svg", ssr: true, ...size });
  try {
    drawing.setOption({
      animation: false,
      color: SERVER_COLORS,
      legend: { top: 4, itemGap: 24, textStyle: { color: TEXT_COLOR } },
      title: curves.map(({ step, title }, panel) => ({
        text: `${step}: ${title}`,
        left: left(panel),
        top: top(panel),
        textStyle: { color: TEXT_COLOR, fontSize: 12, fontWeight: "normal" },
      })),
      grid: curves.map((_, panel) => ({
        left: left(panel) + 48,
        top: top(panel) + 32,
        width: PANEL_WIDTH - 76,
        height: PANEL_HEIGHT - 78,
      })),
      xAxis: curves.map((_, panel) => xAxis(axis, results, panel)),
      yAxis: curves.map((curve, panel) => yAxis(curve, results, panel)),
      series: curves.flatMap((curve, panel) => lines(curve, results, panel)),
    });
    // Remove the attributes and styles that only interactive charts need.
    return `${drawing.renderToSVGString().replaceAll(/ (?:ecmeta_\w+|class)="[^"]*"|<style[^]*<\/style>/g, "")}\n`;
  } finally {
    drawing.dispose();
  }
}

function xAxis({ unit, isLinear }: Axis, { points }: Results, gridIndex: number): XAXisComponentOption {
  return {
    gridIndex,
    type: isLinear === true ? "value" : "log",
    min: Math.min(...points),
    max: Math.max(...points),
    name: unit,
    nameLocation: "middle",
    nameGap: 22,
    axisLabel: { ...AXIS_LABEL_STYLE, customValues: [...points] },
    axisLine: { onZero: false, lineStyle: { color: TEXT_COLOR } },
    axisTick: { show: false },
    splitLine: { show: false },
  };
}

function yAxis(curve: Curve, results: Results, gridIndex: number): YAXisComponentOption {
  const values = results.servers
    .flatMap((server) => curveValues(results, curve, server))
    .filter((value) => value !== undefined);
  const lowest = Math.min(...values);
  return {
    gridIndex,
    type: lowest > 0 && Math.max(...values) >= MIN_LOG_SPAN * lowest ? "log" : "value",
    splitNumber: 3,
    axisLabel: AXIS_LABEL_STYLE,
    axisLine: { show: false },
    axisTick: { show: false },
    splitLine: { lineStyle: { color: GRID_COLOR } },
  };
}

function lines(curve: Curve, results: Results, panel: number): LineSeriesOption[] {
  return results.servers.map((server, index) => ({
    type: "line",
    name: server,
    xAxisIndex: panel,
    yAxisIndex: panel,
    clip: false,
    symbol: index === 0 ? "circle" : "rect",
    lineStyle: { type: index === 0 ? "solid" : "dashed" },
    data: curveValues(results, curve, server).map((value, pointIndex) => [results.points[pointIndex], value]),
  }));
}
