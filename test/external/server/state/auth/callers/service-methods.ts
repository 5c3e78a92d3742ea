import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { DescMethod, DescService } from "@bufbuild/protobuf";

const GENERATED_FOLDER = join(import.meta.dirname, "../../../../../../server/lib/proto/gen");

/** Returns every method of every service. It scans the generated files, so it also finds services in new files. */
export async function serviceMethods(): Promise<readonly DescMethod[]> {
  const files = readdirSync(GENERATED_FOLDER).filter((name) => name.endsWith("_pb.js"));
  const modules = await Promise.all(files.map((name) => import(join(GENERATED_FOLDER, name)) as Promise<object>));
  const services = modules.flatMap((moduleExports) => Object.values(moduleExports)).filter(isService);
  return services.flatMap(({ methods }) => methods);
}

function isService(value: unknown): value is DescService {
  return typeof value === "object" && value !== null && "kind" in value && value.kind === "service";
}
