namespace ActorQuorum.Mutants.Tests;

/// <summary>
/// Seeds that are known to find a bug. Each is tried before the search, to save time. If a code change makes one useless, the search
/// still finds the bug, and the test prints the seed.
/// </summary>
internal static class Shortcuts
{
    public static IReadOnlyDictionary<string, ulong> Seeds { get; } = new Dictionary<string, ulong>
    {
        ["abandoned attempt reported as having no effect"] = 17,
        ["acknowledgement of entries that were not verified"] = 7,
        ["blocked node ignores the snapshot that it asked for"] = 12,
        ["checksum of a value not verified"] = 3,
        ["commit index beyond the last matching entry"] = 7,
        ["configuration not rolled back with its entry"] = 12,
        ["constant election: epoch lost on restart"] = 6,
        ["constant election: followers released before the master has stopped"] = 4,
        ["constant election: master keeps acting although no member responds"] = 4,
        ["constant election: node accepts a claim while bound to another master"] = 156,
        ["constant election: node votes for a candidate with an older roster"] = 28,
        ["constant election: tie between live and lost members counted as a majority"] = 43,
        ["damage to durable records mistaken for a torn tail"] = 6,
        ["disk acknowledgement outlives a truncation"] = 7,
        ["donor does not read its value files"] = 17,
        ["entries from a stale leader accepted"] = 6,
        ["entry from the disk used after a truncation"] = 82,
        ["former leader never asks for the leadership again"] = 9,
        ["freed value reported as damaged to a slow reader"] = 2,
        ["idempotency key expires with the sessions"] = 3,
        ["imported values reclaimed before their snapshot is installed"] = 28,
        ["keep-alive answered before the leadership is confirmed"] = 6,
        ["keep-alive answered while the log gives the lease less time"] = 7,
        ["leadership handed to an equal priority"] = 90,
        ["lease renewed after its expiry was proposed"] = 25,
        ["level raised without a member that cannot be reached"] = 4,
        ["level raised without an older member"] = 10,
        ["matching entries truncated"] = 10,
        ["membership changed before the leader commits an entry in its term"] = 4,
        ["new majority alone elects a leader during joint consensus"] = 10,
        ["no sync mark after the last batch of an idle log"] = 17,
        ["number of a deleted value file used again while an old view refers to it"] = 6,
        ["older copy not noticed"] = 22,
        ["read served before an entry of the leader's term is committed"] = 9,
        ["retry gets a new number"] = 8,
        ["snapshot installed over matching entries that are not committed yet"] = 50,
        ["snapshot loses the change at the compacted revision"] = 29,
        ["snapshot records the first configuration instead of the latest"] = 43,
        ["snapshot verifies the entries after it"] = 6,
        ["stale storage acknowledgement counted"] = 13,
        ["transfer does not protect its snapshot"] = 9,
        ["validity counted from the response"] = 92,
        ["verified position outlives its leader"] = 33,
        ["vote from an older term counted"] = 57,
        ["vote not persisted"] = 23,
        ["watch silently skips compacted revisions"] = 11,
        ["watches not notified of an installed snapshot"] = 4,
        ["write of an expired session applied again"] = 57,
    };
}
