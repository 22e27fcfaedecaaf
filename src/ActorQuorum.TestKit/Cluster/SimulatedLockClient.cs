using ActorQuorum.Core;
using ActorQuorum.KeyValues.Etcd;
using ActorQuorum.KeyValues.Leases;
using ActorQuorum.KeyValues.Locks;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// A client that repeatedly competes for a lock. It assumes that it holds the lock for as long as its lease is valid.
/// </summary>
internal sealed class SimulatedLockClient(SimulatedCluster cluster, SplitMix64 random, int number) : SimulatedLeaseClient(cluster, random)
{
    private const string Lock = SimulatedLeaseHolder.KeyPrefix + "turns";
    private const int FirstId = 1_000_000;
    private const int IdStep = 1000;
    private const int MinTtlSeconds = 2;
    private const int TtlChoices = 3;
    private static readonly ByteString s_name = ByteString.CopyFromUtf8(Lock);
    private long _id = FirstId + number;
    private long _ttlSeconds;
    private TimeSpan _validUntil;
    private Candidate? _candidate;
    private bool _isHeld;

    private ByteString Key => Candidate.CreateKey(s_name, _id);

    public override void Start() => After(Random.Between(TimeSpan.Zero, Pause * 2), () =>
    {
        _id += IdStep;
        (_ttlSeconds, _candidate, _isHeld) = (MinTtlSeconds + Random.Below(TtlChoices), null, false);
        var sentAt = Cluster.Now;
        Send(node => Cluster.GrantLease(node, _id, _ttlSeconds, TimeoutSeconds), granted =>
        {
            if (granted.Result is not { IsSuccess: true })
            {
                Start();
                return;
            }

            _validUntil = Cluster.Invariants.Leases.RecordRenewal(_id, sentAt, _ttlSeconds);
            Join();
        });
    });

    private void Join() => Send(node => Cluster.Commit(node, Candidate.Join(s_name, Key, _id, ByteString.Empty), TimeoutSeconds), joined =>
    {
        if (joined.Result is { IsSuccess: true } result)
        {
            var position = JoinedCandidate.Read(
                s_name, Key, ByteString.Empty, TxnResponse.Parser.ParseFrom(result.Payload.Span), result.Revision);
            (_candidate, _isHeld) = (position.Candidate, position.IsFirst);
            RecordIfHeld();
            Continue();
        }
        else if (joined.Result is null)
        {
            Join(); // The outcome is unknown, so retry.
        }
        else
        {
            Start(); // The lease has expired.
        }
    });

    private void Continue() => After(Random.Between(Pause / 10, TimeSpan.FromSeconds(_ttlSeconds) / 5), () =>
    {
        switch (Random.Below(16))
        {
            case 0: Start(); break; // Abandon the lock. It is released when the lease expires.
            case < 4 when _isHeld: Release(); break;
            case < 11: CheckQueuePosition(); break;
            default: Renew(); break;
        }
    });

    private void CheckQueuePosition() => Send(node => Cluster.Range(node, _candidate!.QueryPosition(), TimeoutSeconds), read =>
    {
        if (read.Result is { IsSuccess: true } result)
        {
            var exists = _candidate!.TryReadPosition(RangeResponse.Parser.ParseFrom(result.Payload.Span), out var predecessor);
            if (!exists)
            {
                Require(Cluster.Now >= _validUntil, $"the key of lease {_id} is gone, but the lease lasts until {_validUntil}");
                Start();
                return;
            }

            _isHeld = predecessor is null;
            RecordIfHeld();
        }

        Continue();
    });

    private void Renew()
    {
        var sentAt = Cluster.Now;
        Send(node => Cluster.KeepAlive(node, _id, TimeoutSeconds), renewed =>
        {
            if (renewed.Result is { IsSuccess: false })
            {
                Start();
                return;
            }

            if (renewed.Result is { } result)
            {
                _validUntil = Cluster.Invariants.Leases.RecordRenewal(_id, sentAt, LeaseAnswers.Read(result.Payload).TtlSeconds);
                RecordIfHeld();
            }

            Continue();
        });
    }

    private void Release()
    {
        Cluster.Invariants.Locks.RecordReleased(Lock, _candidate!.CreateRevision);
        Send(node => Cluster.Commit(node, Candidate.Leave(_candidate.Key, _candidate.CreateRevision), TimeoutSeconds), _ => Start());
    }

    private void RecordIfHeld()
    {
        if (_isHeld && Cluster.Now < _validUntil)
            Cluster.Invariants.Locks.RecordHeld(Lock, $"client {number}", _candidate!.CreateRevision, _validUntil);
    }
}
