namespace ActorQuorum.Core.Voting.Members;

/// <summary>
/// One incarnation (process lifetime) of a node in the broadcast election. A restarted node keeps its name but gets a new start time and
/// <see cref="Id"/>, so other nodes do not expect it to honor promises made before the restart.
/// </summary>
/// <param name="Id">The id of this incarnation (<see cref="ComputeId"/>).</param>
/// <param name="Name">The name of the node, with at most <see cref="VotingOptions.MaxNameLength"/> characters.</param>
/// <param name="Host">The host for connections from other nodes.</param>
/// <param name="Port">The port for connections from other nodes.</param>
/// <param name="BirthMs">The start time, in Unix milliseconds by the node's own clock.</param>
internal sealed record VotingMember(MemberId Id, string Name, string Host, int Port, long BirthMs)
{
    /// <summary>Hashes the properties into an id. The random salt distinguishes incarnations started in the same millisecond.</summary>
    public static MemberId ComputeId(string name, string host, int port, long birthMs, ulong salt)
    {
        // The first constant is arbitrary. The second is above every char, so it separates the name from the host.
        var hash = Mix(salt, 0x0A11CE);
        foreach (var c in name) hash = Mix(hash, c);
        hash = Mix(hash, 0x1_0000);
        foreach (var c in host) hash = Mix(hash, c);
        hash = Mix(Mix(hash, (ulong)port), (ulong)birthMs);
        return new(hash == 0 ? 1 : hash);
    }

    /// <summary>
    /// Whether this is a new incarnation of <paramref name="former"/>. Either the name must match, or both the
    /// address and the start time.
    /// </summary>
    public bool IsRestartOf(VotingMember former) =>
        Id != former.Id && (Name == former.Name || (Host == former.Host && Port == former.Port && BirthMs == former.BirthMs));

    public override string ToString() => $"{Name} ({Host}:{Port})";

    private static ulong Mix(ulong hash, ulong value) => new SplitMix64(hash ^ (value * 0x9E3779B97F4A7C15)).Next();
}
