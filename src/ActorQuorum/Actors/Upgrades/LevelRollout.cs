using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Features;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Upgrades;

/// <summary>
/// Raises the cluster's feature level once every member supports a higher one, and holds back the commands that need it until then
/// (docs/feature-levels.md).
/// </summary>
internal sealed class LevelRollout(MemberId self, IStateMachine machine, IPeers peers, Func<MemberId, string> nameOf, ILogger logger)
{
    /// <summary>The request id used with the core. See <see cref="Requests.LeaderCommand"/> for the other reserved ids.</summary>
    private const long RequestId = long.MinValue + 2;

    private readonly HashSet<MemberId> _loggedAsOlder = [];
    private (long Term, int Level) _proposed;
    private int _loggedLevel = FeatureLevel.Initial;

    /// <summary>Whether the cluster has reached the highest level of this release. If so, nothing is left to do.</summary>
    public bool IsComplete => machine.Level >= machine.Commands.SupportedLevel;

    public int Level => machine.Level;

    /// <summary>Returns the entry that the leader must propose now, if any.</summary>
    /// <param name="members">All members of the latest configuration, including learners.</param>
    /// <param name="term">The leader's term.</param>
    public Propose? Advance(IEnumerable<MemberId> members, long term)
    {
        var level = machine.Commands.SupportedLevel;
        foreach (var member in members)
        {
            // A member that cannot be reached may come back with any release.
            var supported = GetSupportedLevel(member);
            if (supported < machine.Commands.SupportedLevel && _loggedAsOlder.Add(member)) LogOlder(member, supported.Value);
            level = Math.Min(level, supported ?? FeatureLevel.Initial);
        }

        // A leader that has just restarted may repeat an entry that it has not applied yet. The second entry has no effect.
        if (level <= machine.Level || (_proposed.Term == term && _proposed.Level >= level)) return null;
        _proposed = (term, level);
        return new(RequestId, FeatureLevel.Encode(level)) { Kind = EntryKind.FeatureLevel, OnlyInTerm = term };
    }

    public void Refused(Refused refused)
    {
        if (refused.RequestId == RequestId) _proposed = default;
    }

    /// <summary>
    /// Whether a command may be sent to the leader or appended to the log. The level that this node has applied is committed, so every
    /// later entry follows it.
    /// </summary>
    public bool Admits(ReadOnlyMemory<byte> command) => IsComplete || machine.Commands.GetLevel(command) <= machine.Level;

    /// <summary>Whether a member is known to be too old for a command. Otherwise the level may be about to rise.</summary>
    public bool IsBlocked(ReadOnlyMemory<byte> command, IEnumerable<MemberId> members)
    {
        var needed = machine.Commands.GetLevel(command);
        return members.Any(member => GetSupportedLevel(member) < needed);
    }

    /// <summary>Explains why a command is not admitted.</summary>
    public string Explain(ReadOnlyMemory<byte> command, IEnumerable<MemberId> members)
    {
        var needed = machine.Commands.GetLevel(command);
        string[] lacking = [.. members.Where(member => !(GetSupportedLevel(member) >= needed)).Select(nameOf)];
        return $"the request needs feature level {needed}, but the cluster is at level {machine.Level}; "
            + (lacking.Length > 0 ? $"run a release that supports it on {string.Join(", ", lacking)}" : "retry when the level has risen");
    }

    public void LogLevel()
    {
        if (machine.Level <= _loggedLevel) return;
        _loggedLevel = machine.Level;
        logger.LogInformation("{Node} uses feature level {Level}", nameOf(self), _loggedLevel);
    }

    /// <summary>Returns the highest level that a member supports, or null if the member is not connected.</summary>
    public int? GetSupportedLevel(MemberId member) => member == self ? machine.Commands.SupportedLevel : peers.GetSupportedLevel(member);

    private void LogOlder(MemberId member, int level) => logger.LogInformation(
        "{Member} supports only feature level {Level}. Upgrade it, so that the cluster can use level {Supported}",
        nameOf(member), level, machine.Commands.SupportedLevel);
}
