/**
 * A two-generation cache of the addresses of recently called entities. A hit in the older
 * generation moves to the younger; when the younger is full, the older is dropped. So memory is
 * bounded however many keys are called. Lookups go by function, then by key, which avoids building
 * a name.
 */
import { EntityAddress } from "../turns/entity-address.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import { partitionOf } from "../../ring/partition.ts";

type Generation = Map<string, Map<string, EntityAddress>>;

/** The maximum number of addresses in each of the cache's two generations. */
const generationSize = 32_768;

export class AddressCache {
  readonly #partitionCount: number;
  #young: Generation = new Map();
  #old: Generation = new Map();
  #youngCount = 0;

  constructor(partitionCount: number) {
    this.#partitionCount = partitionCount;
  }

  /**
   * Returns an entity's address, and caches it.
   * @throws LatticeError `invalid_argument` for an invalid key.
   */
  of(functionName: string, key: string): EntityAddress {
    return this.#young.get(functionName)?.get(key) ?? this.#renew(functionName, key);
  }

  ofName(name: EntityName): EntityAddress {
    const { functionName, key } = splitEntityName(name);
    return this.of(functionName, key);
  }

  #renew(functionName: string, key: string): EntityAddress {
    const address = this.#old.get(functionName)?.get(key) ?? this.#make(functionName, key);
    if (this.#youngCount >= generationSize) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#youngCount = 0;
    }
    this.#youngCount += 1;
    const addresses = this.#young.get(functionName);
    if (addresses === undefined) this.#young.set(functionName, new Map([[key, address]]));
    else addresses.set(key, address);
    return address;
  }

  #make(functionName: string, key: string): EntityAddress {
    checkKey(key);
    return new EntityAddress(
      functionName,
      key,
      partitionOf(functionName, key, this.#partitionCount),
    );
  }
}
