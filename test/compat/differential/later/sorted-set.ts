/** Random options of the later servers for sorted sets and places. */
import { answers, geoKey, place, selection } from "../geo.ts";
import { combineCommand, member, zscanCommand } from "../sorted-set.ts";
import type { Source, Weighted } from "../source.ts";
import { counted } from "./strings.ts";

function rank(s: Source): string[] {
  const { prng, values: v } = s;
  const option = v.word(prng.chance(0.9) ? "withscore" : "withscores");
  return [v.word(prng.pick(["zrank", "zrevrank"])), v.key(), member(s), option];
}

function countMembers(s: Source): string[] {
  const name = s.prng.pick(["zunion", "zinter", "zunionstore", "zinterstore"]);
  const option = [s.values.word("aggregate"), s.values.word("count")];
  return [...combineCommand(s, name, name.endsWith("store")), ...option];
}

/** Returns corners around a place. In some polygons the edges cross. */
function polygon(s: Source): string[] {
  const { prng, values: v } = s;
  const count = prng.chance(0.95) ? 3 + prng.below(5) : prng.below(3);
  const [longitude = 0, latitude = 0] = place(s).map(Number);
  const size = prng.pick([0.5, 3, 20]);
  const turns = prng.chance(0.85) ? 1 : 2;
  const around = (_: unknown, at: number): string[] => {
    const angle = (2 * Math.PI * at * turns) / count;
    const radius = size * (0.3 + prng.below(100) / 100);
    const corner = [longitude + radius * Math.cos(angle), latitude + radius * Math.sin(angle)];
    return corner.map((degrees) => degrees.toFixed(5));
  };
  const corners = Array.from({ length: count }, around);
  const center = prng.chance(0.03) ? [v.word("fromlonlat"), ...place(s)] : [];
  return [...center, v.word("bypolygon"), counted(s, count), ...corners.flat()];
}

function storePolygon(s: Source): string[] {
  const distances = s.prng.chance(0.3) ? [s.values.word("storedist")] : [];
  return ["geosearchstore", "{t}geo3", geoKey(s), ...polygon(s), ...selection(s), ...distances];
}

export const laterSortedSets: readonly Weighted[] = [
  [3, (s) => ["ZADD", s.values.key(), "1.5", member(s), "2", member(s)]],
  [3, rank],
];

export const redisSortedSets: readonly Weighted[] = [[6, countMembers]];

export const valkeySortedSets: readonly Weighted[] = [
  [3, (s) => [...zscanCommand(s), s.values.word("noscores")]],
  [5, (s) => ["GEOADD", geoKey(s), ...place(s), `p${s.prng.below(20)}`]],
  [6, (s) => ["geosearch", geoKey(s), ...polygon(s), ...selection(s), ...answers(s)]],
  [3, storePolygon],
];
