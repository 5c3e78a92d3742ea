import { goBinaries, type GoModule } from "./go-binaries.ts";
import { PINS } from "../pins.ts";

const PROMETHEUS = "github.com/prometheus/prometheus";

const MODULES: readonly GoModule[] = [
  {
    name: "jsonnet",
    require: [`github.com/google/go-jsonnet@v${PINS.jsonnet.version}`],
    builds: [{ name: "jsonnet", path: "github.com/google/go-jsonnet/cmd/jsonnet" }],
  },
  {
    name: "prometheus",
    require: [`${PROMETHEUS}@v${PINS.prometheusModule.version}`],
    // Omit cloud service discovery. It is most of Prometheus's code, and the tests use only static targets.
    tags: "remove_all_sd",
    builds: [
      { name: "promtool", path: `${PROMETHEUS}/cmd/promtool` },
      { name: "prometheus", path: `${PROMETHEUS}/cmd/prometheus` },
    ],
  },
];

/** Returns the folder with jsonnet, promtool and prometheus. Missing programs are built from the Go module proxy. */
export function mixinBinaries(): string {
  return goBinaries(MODULES);
}
