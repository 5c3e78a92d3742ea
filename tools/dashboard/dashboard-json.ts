import * as common from "@grafana/grafana-foundation-sdk/common";
import * as dashboard from "@grafana/grafana-foundation-sdk/dashboard";
import { DataqueryBuilder } from "@grafana/grafana-foundation-sdk/prometheus";
import { PanelBuilder as StatBuilder } from "@grafana/grafana-foundation-sdk/stat";
import { PanelBuilder as TimeseriesBuilder } from "@grafana/grafana-foundation-sdk/timeseries";
import { ROWS, type Graph, type Query, type Stat } from "./panels.ts";

const DATASOURCE = { type: "prometheus", uid: "${datasource}" };

/** Returns the chart's Grafana dashboard. */
export function dashboardJson(): string {
  // oxlint-disable-next-line typescript/no-deprecated -- the newer schema needs Grafana 12 or later
  const builder = new dashboard.DashboardBuilder("Kvorum")
    .uid("kvorum")
    .description("One EtcdCluster: its state, requests, Raft, storage, tenants and resources.")
    .tags(["kvorum", "etcd"])
    .refresh("30s")
    .time({ from: "now-1h", to: "now" })
    .tooltip(dashboard.DashboardCursorSync.Crosshair)
    .withVariable(new dashboard.DatasourceVariableBuilder("datasource").label("Data source").type("prometheus"))
    .withVariable(labelVariable("namespace", "Namespace", ""))
    .withVariable(labelVariable("cluster", "Cluster", 'namespace="$namespace"'));
  let id = 0;
  for (const { title, panels } of ROWS) {
    builder.withRow(new dashboard.RowBuilder(title).id(++id));
    for (const panel of panels) {
      const panelBuilder = panel.kind === "stat" ? statPanel(panel) : graphPanel(panel);
      builder.withPanel(
        panelBuilder.id(++id).title(panel.title).description(panel.description).unit(panel.unit).datasource(DATASOURCE),
      );
    }
  }
  return `${JSON.stringify(builder.build(), undefined, 2)}\n`;
}

function labelVariable(name: string, label: string, matchers: string): dashboard.QueryVariableBuilder {
  const variable = new dashboard.QueryVariableBuilder(name)
    .label(label)
    .datasource(DATASOURCE)
    .query(`label_values(kvorum_cluster_wanted_members{${matchers}}, ${name})`)
    .refresh(dashboard.VariableRefresh.OnTimeRangeChanged);
  // oxlint-disable-next-line unicorn/no-array-sort -- a builder's option, not an array
  return variable.sort(dashboard.VariableSort.AlphabeticalAsc);
}

function statPanel({ query, colors: [base, ...steps], showsLegend }: Stat): StatBuilder {
  const thresholds = new dashboard.ThresholdsConfigBuilder()
    .mode(dashboard.ThresholdsMode.Absolute)
    .steps([{ value: null, color: base }, ...steps.map(([value, color]) => ({ value, color }))]);
  return new StatBuilder()
    .span(3)
    .height(4)
    .withTarget(target(query, 0).instant())
    .reduceOptions(new common.ReduceDataOptionsBuilder().calcs(["lastNotNull"]))
    .graphMode(common.BigValueGraphMode.None)
    .textMode(showsLegend === true ? common.BigValueTextMode.Name : common.BigValueTextMode.Value)
    .noValue("None")
    .thresholds(thresholds);
}

function graphPanel({ queries }: Graph): TimeseriesBuilder {
  const legend = new common.VizLegendOptionsBuilder()
    .showLegend(true)
    .displayMode(common.LegendDisplayMode.List)
    .placement(common.LegendPlacement.Bottom);
  return new TimeseriesBuilder()
    .span(8)
    .height(8)
    .min(0)
    .targets(queries.map((query, index) => target(query, index).range()))
    .legend(legend)
    .tooltip(new common.VizTooltipOptionsBuilder().mode(common.TooltipDisplayMode.Multi));
}

function target({ expr, legend }: Query, index: number): DataqueryBuilder {
  return new DataqueryBuilder()
    .refId(String.fromCodePoint(65 + index))
    .expr(expr)
    .legendFormat(legend);
}
