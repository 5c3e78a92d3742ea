import { ARCHITECTURES, type Architecture } from "./architecture.ts";

/** The version to release and the locations where it will be published. */
export interface Release {
  readonly version: string;
  /** OWNER/NAME on GitHub. */
  readonly repository: string;
  /** The image's name with its registry and without a tag. */
  readonly image: string;
  /** The path in the image's registry under which the chart gets the name `kvorum`. */
  readonly charts: string;
  readonly architectures: readonly Architecture[];
}

/** The command-line options that describe a release. */
export interface ReleaseRequest {
  readonly repository?: string;
  readonly image?: string;
  readonly charts?: string;
  readonly tag?: string;
  readonly architectures?: string;
}

const REGISTRY_PATH = /^[a-z\d.-]+(?::\d+)?(?:\/[a-z\d][a-z\d._-]*)+$/;

/**
 * Validates a request before anything is built, and returns the release. `versions` maps each location in the checkout
 * to the version that it declares.
 */
export function validateRelease(request: ReleaseRequest, versions: Readonly<Record<string, string>>): Release {
  const { repository = "", image = "", charts = `${image}/charts`, tag } = request;
  if (!/^[\w-]+\/[\w.-]+$/.test(repository)) throw new Error("name the repository on GitHub: --repository OWNER/NAME");
  if (!REGISTRY_PATH.test(image))
    throw new Error("name the image, in lower case and without a tag: --image REGISTRY/NAME");
  if (!REGISTRY_PATH.test(charts) || charts.split("/")[0] !== image.split("/")[0])
    throw new Error("name a path in the image's registry, in lower case and without oci://: --charts REGISTRY/PATH");
  if (`${charts}/kvorum` === image) throw new Error("the chart would replace the image: pass another --charts");
  const [version, ...others] = new Set(Object.values(versions));
  if (version === undefined || others.length > 0) {
    const sources = Object.entries(versions).map(([source, declaredVersion]) => `${source} says ${declaredVersion}`);
    throw new Error(`the versions differ: ${sources.join(", ")}`);
  }
  if (tag !== undefined && tag !== `v${version}`)
    throw new Error(`the tag is ${tag}, but this checkout is v${version}`);
  const requested = new Set(request.architectures?.split(",") ?? ARCHITECTURES);
  const architectures = ARCHITECTURES.filter((architecture) => requested.has(architecture));
  if (architectures.length < requested.size)
    throw new Error(`--architectures takes ${ARCHITECTURES.join(",")} or one of them`);
  return { version, repository, image, charts, architectures };
}
