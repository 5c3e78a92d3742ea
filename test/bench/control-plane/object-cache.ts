import { must } from "#/server/lib/base/assert.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import type { KubeApi, KubeObject } from "#/test/external/server/api/control-plane/kube-api.ts";
import { ResourceWatcher } from "#/test/external/server/api/control-plane/resource-watcher.ts";
import { WATCHED_RESOURCES } from "#/test/external/server/api/control-plane/watched-resources.ts";
import { objectKey } from "#/test/external/server/api/control-plane/watched-state.ts";

/** The current objects of one resource. They come from a watch, because repeated lists would add load to the store. */
export class ObjectCache implements AsyncDisposable {
  readonly watcher: ResourceWatcher;
  readonly #latest = new Map<string, KubeObject>();

  constructor(api: KubeApi, name: string, onObject?: (object: KubeObject, isDeleted: boolean) => void) {
    this.watcher = new ResourceWatcher(api, must(WATCHED_RESOURCES.find((resource) => resource.name === name)), {
      random: seededRandom(1),
      onObject: (object, isDeleted) => {
        this.#latest.set(objectKey(object), object);
        onObject?.(object, isDeleted);
      },
    });
    this.watcher.start();
  }

  get objects(): readonly KubeObject[] {
    // The watcher knows which objects exist, because a new list drops some without an event.
    return Array.from(this.watcher.state.view.keys(), (key) => must(this.#latest.get(key)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.watcher.stop();
  }
}
