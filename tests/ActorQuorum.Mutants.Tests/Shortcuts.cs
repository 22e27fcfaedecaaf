namespace ActorQuorum.Mutants.Tests;

/// <summary>
/// Seeds that are known to find a bug. Each is tried before the search, to save time. If a code change makes one useless, the search
/// still finds the bug, and the test prints the seed.
/// </summary>
internal static class Shortcuts
{
    public static IReadOnlyDictionary<string, ulong> Seeds { get; } = new Dictionary<string, ulong>
    {
        ["acknowledgement of entries that were not verified"] = 7,
        ["commit index beyond the last matching entry"] = 7,
        ["configuration not rolled back with its entry"] = 8,
        ["constant election: epoch lost on restart"] = 6,
        ["constant election: followers released before the master has stopped"] = 4,
        ["constant election: master keeps acting although no member responds"] = 4,
        ["constant election: node accepts a claim while bound to another master"] = 156,
        ["constant election: node votes for a candidate with an older roster"] = 28,
        ["constant election: tie between live and lost members counted as a majority"] = 43,
        ["damage to durable records mistaken for a torn tail"] = 6,
        ["disk acknowledgement outlives a truncation"] = 7,
        ["entries from a stale leader accepted"] = 6,
        ["last term ignored in log freshness"] = 15,
        ["leader ignores a higher term in a reply"] = 13,
        ["lease renewed after its expiry was proposed"] = 55,
        ["matching entries truncated"] = 4,
        ["membership changed before the leader commits an entry in its term"] = 4,
        ["no sync mark after the last batch of an idle log"] = 28,
        ["older copy not noticed"] = 22,
        ["previous entry not compared"] = 15,
        ["removed leader counts itself"] = 5,
        ["snapshot installed over matching entries that are not committed yet"] = 17,
        ["snapshot loses the change at the compacted revision"] = 28,
        ["snapshot records the first configuration instead of the latest"] = 8,
        ["snapshot's configuration ignored"] = 9,
        ["stale storage acknowledgement counted"] = 13,
        ["torn tail accepted"] = 4,
        ["truncation into a deleted segment rejected"] = 32,
        ["truncation lost during recovery"] = 5,
        ["validity counted from the response"] = 5,
        ["verified position outlives its leader"] = 12,
        ["vote not persisted"] = 8,
        ["watch silently skips compacted revisions"] = 13,
        ["watches not notified of an installed snapshot"] = 4,
    };
}
