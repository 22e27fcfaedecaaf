namespace ActorQuorum.Mutants.Tests;

/// <summary>
/// Seeds that are known to find a bug. Each is tried before the search, to save time. If a code change makes one useless, the search
/// still finds the bug, and the test prints the seed.
/// </summary>
internal static class Shortcuts
{
    public static IReadOnlyDictionary<string, ulong> Seeds { get; } = new Dictionary<string, ulong>
    {
        ["acknowledgement of entries that were not verified"] = 43,
        ["commit index beyond the last matching entry"] = 67,
        ["configuration not rolled back with its entry"] = 12,
        ["constant election: epoch lost on restart"] = 6,
        ["constant election: followers released before the master has stopped"] = 4,
        ["constant election: master keeps acting although no member responds"] = 4,
        ["constant election: node accepts a claim while bound to another master"] = 156,
        ["constant election: node votes for a candidate with an older roster"] = 28,
        ["constant election: tie between live and lost members counted as a majority"] = 43,
        ["damage to durable records mistaken for a torn tail"] = 6,
        ["disk acknowledgement outlives a truncation"] = 7,
        ["entries from a stale leader accepted"] = 6,
        ["keep-alive answered before the leadership is confirmed"] = 6,
        ["keep-alive answered while the log gives the lease less time"] = 7,
        ["last term ignored in log freshness"] = 15,
        ["lease renewed after its expiry was proposed"] = 30,
        ["matching entries truncated"] = 7,
        ["membership changed before the leader commits an entry in its term"] = 4,
        ["new majority alone elects a leader during joint consensus"] = 10,
        ["no sync mark after the last batch of an idle log"] = 15,
        ["older copy not noticed"] = 31,
        ["previous entry not compared"] = 15,
        ["read served before an entry of the leader's term is committed"] = 7,
        ["snapshot installed over matching entries that are not committed yet"] = 166,
        ["snapshot loses the change at the compacted revision"] = 7,
        ["snapshot records the first configuration instead of the latest"] = 9,
        ["snapshot verifies the entries after it"] = 6,
        ["stale storage acknowledgement counted"] = 13,
        ["truncation into a deleted segment rejected"] = 103,
        ["validity counted from the response"] = 18,
        ["verified position outlives its leader"] = 33,
        ["vote from an older term counted"] = 49,
        ["vote not persisted"] = 26,
        ["watch silently skips compacted revisions"] = 9,
        ["watches not notified of an installed snapshot"] = 4,
    };
}
