using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Tests.Actors.Routing;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>One sending of a request, or of several combined requests, to a leader.</summary>
internal sealed record Attempt(long Id, MemberId To, List<RoutedCall> Calls, WriteNumber? Number, bool AnswersItself);

/// <summary>The history of a call, which decides its true answer.</summary>
internal sealed class RoutedCall(RequestKind kind, ReadOnlyMemory<byte> payload, int timeoutSeconds) : Call(kind, payload, timeoutSeconds)
{
    private readonly HashSet<MemberId> _lostLeaders = [];

    public bool IsQuery => Request.Kind == RequestKind.Query;

    public bool IsFromPeer { get; init; }

    public bool IsOfProcessor { get; init; }

    public bool IsSafeToRepeat { get; init; }

    public TimeSpan Deadline { get; init; }

    /// <summary>The id of the request that this read shares with others.</summary>
    public long? SharedId { get; set; }

    public Attempt? Latest { get; set; }

    public WriteNumber? ExpiredNumber { get; private set; }

    public bool IsUnderWay { get; set; }

    public bool IsInDoubt { get; private set; }

    public bool IsCancelled { get; set; }

    /// <summary>The answer that is due when the node has applied an index.</summary>
    public (long Index, object Outcome)? Due { get; set; }

    public object? Expected { get; set; }

    public bool IsOpen => Expected is null && !IsCancelled;

    public bool IsWaiting => IsOpen && !IsUnderWay && Due is null;

    public override string ToString() =>
        $"{Request.Kind}, sent to {Latest?.To} as {Latest?.Number}, under way: {IsUnderWay}, in doubt: {IsInDoubt}, "
        + $"from a peer: {IsFromPeer}, safe to retry: {IsSafeToRepeat}, due: {Due}";

    public void ExpectError(QuorumError error) => Expected = IsInDoubt ? QuorumError.OutcomeUnknown : error;

    public void OnRefused(QuorumError error)
    {
        if (!IsInDoubt) Expected = error;
    }

    public void OnDropped()
    {
        if (IsFromPeer) Expected = QuorumError.NoLeader;
    }

    public void OnAnswerLost()
    {
        IsUnderWay = false;
        IsInDoubt = !IsQuery;
        if (!IsSafeToRepeat) Expected = QuorumError.OutcomeUnknown;
    }

    public void OnLeaderLost(MemberId self)
    {
        OnAnswerLost();
        if (Latest!.To != self) _lostLeaders.Add(Latest.To);
        if (IsOfProcessor && _lostLeaders.Count == 2) Expected = QuorumError.OutcomeUnknown;
    }

    public void OnSessionExpired()
    {
        if (IsInDoubt) Expected = QuorumError.OutcomeUnknown;
        else if (Latest!.Number is { IsFromNode: true }) ExpiredNumber = Latest.Number;
        else Expected = EtcdErrors.SessionExpired;
    }
}
