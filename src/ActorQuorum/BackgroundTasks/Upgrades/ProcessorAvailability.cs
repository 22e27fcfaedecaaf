using System.Collections.Immutable;
using ActorQuorum.StateMachine.Processors;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Upgrades;

/// <summary>
/// Tracks, on the leader, which processors (user-defined command handlers) the other members have registered.
/// <see cref="ProcessorRollout"/> uses it so that the leader never appends a command that a reachable member cannot apply, because that
/// member would have to stop.
/// </summary>
/// <remarks>
/// The leader polls every member that responds to heartbeats, so lost messages and undetected restarts are harmless. A member
/// that has been silent for an election timeout does not delay commands.
/// </remarks>
/// <param name="localProcessors">This node's processors. If empty, all processor commands are rejected and no member is polled.</param>
/// <param name="electionTimeout">How long a silent member counts as reachable, and how long it has to reply.</param>
/// <param name="sendRequest">Sends a request with the given number, and returns whether it was sent.</param>
/// <param name="firstNumber">The first request number of this process.</param>
/// <param name="logger">Logs members that lack a processor, so that an outdated build is noticed early.</param>
/// <param name="self">This node's name.</param>
/// <param name="nameOf">Returns a member's name.</param>
internal sealed class ProcessorAvailability(
    ImmutableArray<string> localProcessors, TimeSpan electionTimeout, Func<MemberId, long, bool> sendRequest, long firstNumber,
    ILogger logger,
    string self, Func<MemberId, string> nameOf)
{
    /// <summary>The polling interval once a member has replied or timed out.</summary>
    public static readonly TimeSpan PollPeriod = TimeSpan.FromSeconds(5);

    /// <summary>How many requests a member is sent within the reply timeout.</summary>
    private const int MaxAttempts = 4;

    private const int NamesShown = 20;

    private readonly SortedDictionary<MemberId, MemberProcessors> _others = [];
    private long _number = firstNumber;

    private enum CommandSupport
    {
        Unreachable,

        /// <summary>The member is reachable, and still has time to reply.</summary>
        Pending,

        /// <summary>The member is reachable, but has not replied in time.</summary>
        NoResponse,

        Unsupported,

        Supported,
    }

    /// <summary>
    /// Starts polling when this node becomes the leader. All connected members count as reachable for the first election timeout, because
    /// commands that were waiting for a leader arrive before any member has responded to a heartbeat.
    /// </summary>
    public void Begin(IEnumerable<MemberId> others, TimeSpan now)
    {
        _others.Clear();
        if (localProcessors.IsEmpty) return;
        foreach (var other in others) StartPolling(other, now, now);
    }

    public void RecordContact(MemberId member, TimeSpan now)
    {
        if (localProcessors.IsEmpty) return;
        if (!_others.TryGetValue(member, out var state) || state.IsUnreachable(now, electionTimeout))
            _others[member] = state = new(++_number, now, now);
        state.RecordHeartbeat(now);
        if (now >= state.NextRequestAt) SendRequest(member, state, now);
    }

    /// <summary>Forgets the member's processors, because it may restart with a different build.</summary>
    public void RecordDisconnect(MemberId member, TimeSpan now)
    {
        if (_others.TryGetValue(member, out var state)) StartPolling(member, state.HeardAt, now);
    }

    /// <summary>Returns whether the reply contained new information.</summary>
    public bool RecordProcessors(MemberId member, long number, ImmutableArray<string> names)
    {
        // A reply to an older request may come from a process that has since exited.
        if (!_others.TryGetValue(member, out var state) || state.Number != number) return false;
        if (state.Names is { } known && known.AsSpan().SequenceEqual(names.AsSpan())) return false;
        state.Names = names;
        string[] lacking = [.. localProcessors.Where(name => !ProcessorSet.Contains(names, name))];
        if (lacking.Length == 0) return true;
        var more = lacking.Length > NamesShown ? $" and {lacking.Length - NamesShown} more" : "";
        logger.LogWarning(
            "{Member} is running a build without the processors {Processors}. "
            + "The leader {Node} will reject commands for them while that member is connected",
            nameOf(member), string.Join(", ", lacking.Take(NamesShown)) + more, self);
        return true;
    }

    /// <summary>
    /// Returns whether a command for the processor can be appended to the log now. If not, <paramref name="rejection"/> is the
    /// reason, or null while replies are still outstanding.
    /// </summary>
    public bool Admits(string processor, TimeSpan now, out string? rejection)
    {
        rejection = null;
        if (!ProcessorSet.Contains(localProcessors, processor))
        {
            rejection = ProcessorRejection.Unknown(processor, self);
            return false;
        }

        var (isPending, unresponsive, lacking) = (false, (List<string>?)null, (List<string>?)null);
        foreach (var (member, state) in _others)
        {
            switch (GetSupport(state, processor, now))
            {
                case CommandSupport.Pending: isPending = true; break;
                case CommandSupport.NoResponse: (unresponsive ??= []).Add(nameOf(member)); break;
                case CommandSupport.Unsupported: (lacking ??= []).Add(nameOf(member)); break;
            }
        }

        if (lacking is not null) rejection = ProcessorRejection.MissingOnMembers(processor, lacking);
        else if (unresponsive is not null) rejection = ProcessorRejection.NoResponse(processor, unresponsive);
        return rejection is null && !isPending;
    }

    /// <summary>Returns the reachable members that still have time to reply.</summary>
    public IReadOnlyCollection<string> GetPendingMembers(TimeSpan now) =>
        // Whether a reply is pending does not depend on the processor, so any name will do.
        [.. _others.Where(other => GetSupport(other.Value, "", now) == CommandSupport.Pending).Select(other => nameOf(other.Key))];

    private CommandSupport GetSupport(MemberProcessors state, string processor, TimeSpan now)
    {
        if (state.IsUnreachable(now, electionTimeout)) return CommandSupport.Unreachable;
        if (state.Names is { } names)
            return ProcessorSet.Contains(names, processor) ? CommandSupport.Supported : CommandSupport.Unsupported;
        return now - state.ReplyTimeoutStartedAt < electionTimeout ? CommandSupport.Pending : CommandSupport.NoResponse;
    }

    /// <summary>Sends a new request and marks the member's reply as outstanding. Forgets the member if sending fails.</summary>
    private void StartPolling(MemberId member, TimeSpan heardAt, TimeSpan now)
    {
        var state = new MemberProcessors(++_number, heardAt, now);
        if (SendRequest(member, state, now)) _others[member] = state;
        else _others.Remove(member);
    }

    private bool SendRequest(MemberId member, MemberProcessors state, TimeSpan now)
    {
        state.NextRequestAt =
            now + (state.Names is null && now - state.ReplyTimeoutStartedAt < electionTimeout ? electionTimeout / MaxAttempts : PollPeriod);
        return sendRequest(member, state.Number);
    }

    /// <summary>The leader's record of a member's processors. Discarded when the connection is lost.</summary>
    private sealed class MemberProcessors(long number, TimeSpan heardAt, TimeSpan now)
    {
        private bool _hasResponded;

        /// <summary>The request number that the member's reply must carry.</summary>
        public long Number => number;

        /// <summary>When the member was last reachable, or is assumed to have been.</summary>
        public TimeSpan HeardAt { get; private set; } = heardAt;

        /// <summary>When the reply timeout started.</summary>
        public TimeSpan ReplyTimeoutStartedAt { get; private set; } = now;

        public TimeSpan NextRequestAt { get; set; }

        /// <summary>The member's processors. Null if it has not replied.</summary>
        public ImmutableArray<string>? Names { get; set; }

        public bool IsUnreachable(TimeSpan at, TimeSpan electionTimeout) => at - HeardAt >= electionTimeout;

        /// <summary>Records a heartbeat response. The first one restarts the reply timeout.</summary>
        public void RecordHeartbeat(TimeSpan at)
        {
            HeardAt = at;
            if (_hasResponded) return;
            (_hasResponded, ReplyTimeoutStartedAt) = (true, at);
        }
    }
}
