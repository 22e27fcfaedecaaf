using ActorQuorum.Core;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Clients;

/// <summary>
/// The lease workload of a <see cref="SimulationRun"/>: a client that attaches a key to a lease and keeps the lease alive. Occasionally it
/// abandons or revokes the lease and starts over. It checks that the key exists until the TTL of the last confirmed keep-alive has passed,
/// and that the key is deleted with the lease.
/// </summary>
internal sealed class SimulatedLeaseHolder(SimulatedCluster cluster, SplitMix64 random, int number) : SimulatedAgent(cluster.Simulation)
{
    public const string KeyPrefix = "held by ";

    /// <summary>Each holder starts at its own number and adds this step for each lease, so that holders never share a lease ID.</summary>
    private const int IdStep = 1000;
    private const int MinTtlSeconds = 2;
    private const int TtlChoices = 6;
    private const double TimeoutSeconds = 1.5;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan s_probePeriod = TimeSpan.FromMilliseconds(50);

    private long _leaseId = number;
    private string _key = "";
    private long _ttlSeconds;
    private bool _isKeyWritten;

    /// <summary>The earliest time at which the lease may expire, according to the last confirmed grant or keep-alive.</summary>
    private TimeSpan _validUntil;

    public bool IsBusy { get; private set; }

    /// <summary>Grants a new lease after a pause.</summary>
    public void Start() => After(random.Below(s_pause * 2), () =>
    {
        _leaseId += IdStep;

        // Each lease has its own key, because an earlier put with an unknown outcome can still take effect.
        _key = $"{KeyPrefix}{_leaseId}";
        _ttlSeconds = MinTtlSeconds + random.Below(TtlChoices);
        _isKeyWritten = false;
        _validUntil = default;
        var sentAt = cluster.Now;
        Send(node => cluster.GrantLease(node, _leaseId, _ttlSeconds, TimeoutSeconds), granted =>
        {
            if (granted.Result is not { IsSuccess: true })
            {
                Start();
                return;
            }

            cluster.Coverage.LeasesGranted++;
            _validUntil = cluster.Invariants.Leases.RecordRenewal(_leaseId, sentAt, _ttlSeconds);
            Put();
        });
    });

    private void Put() => Send(node => cluster.Put(node, _key, $"{_leaseId}", TimeoutSeconds, _leaseId), put =>
    {
        _isKeyWritten = put.Result is { IsSuccess: true };
        ScheduleNextAction();
    });

    private void ScheduleNextAction() => After(random.Between(s_pause / 10, TimeSpan.FromSeconds(_ttlSeconds) / 2), () =>
    {
        // Out of 16 actions, one abandons the lease, one revokes it, three read the key, and the rest are keep-alives.
        switch (random.Below(16))
        {
            case 0: Start(); break;
            case 1: Revoke(); break;
            case < 5: Read(); break;
            default: Renew(); break;
        }
    });

    private void Renew()
    {
        var sentAt = cluster.Now;

        // Set when the keep-alive is sent. It verifies that the leader heard from a majority before it confirmed the keep-alive.
        Action? checkMajority = null;
        Send(KeepAlive, renewed =>
        {
            if (renewed.Result is { IsSuccess: true } result)
            {
                cluster.Coverage.KeepAlives++;
                checkMajority!();
                _validUntil = cluster.Invariants.Leases.RecordRenewal(_leaseId, sentAt, LeaseResponses.Read(result.Payload).TtlSeconds);
                ScheduleNextAction();
            }
            else if (renewed.Result is null)
            {
                ScheduleNextAction();
            }
            else
            {
                // The cluster reports that the lease does not exist, so its TTL must have passed and its key must be deleted.
                Require(cluster.Now >= _validUntil, $"lease {_leaseId} does not exist, but lasts until {_validUntil.TotalSeconds:F3} s");
                Send(node => cluster.Get(node, _key, timeoutSeconds: TimeoutSeconds), read =>
                {
                    Require(read.Result is null || read.Value is null, $"{_key} exists, but lease {_leaseId} does not");
                    Start();
                });
            }
        });

        SimulatedRequest KeepAlive(SimulatedNode node)
        {
            checkMajority = cluster.Invariants.Renewals.Expect(node);
            return cluster.KeepAlive(node, _leaseId, TimeoutSeconds);
        }
    }

    /// <summary>
    /// Revokes the lease, and keeps sending keep-alives to the leader until the revoke completes. This checks that the leader does not
    /// confirm a keep-alive after the revoke is committed but before it is applied.
    /// </summary>
    private void Revoke()
    {
        var id = _leaseId;
        var hasEnded = false;
        var renewedAt = TimeSpan.Zero;
        After(s_probePeriod, Probe);
        Send(node => cluster.RevokeLease(node, id, TimeoutSeconds), revoked =>
        {
            hasEnded = true;
            if (revoked.Result is { IsSuccess: true }) cluster.Invariants.Leases.CheckRevoked(id, renewedAt);
            Start();
        });

        void Probe()
        {
            if (hasEnded || cluster.Leader is not { IsRunning: true } leader) return;
            var sentAt = cluster.Now;
            var request = cluster.KeepAlive(leader, id, TimeoutSeconds);
            request.Completed = () =>
            {
                if (request.Result is { IsSuccess: true }) renewedAt = sentAt;
                After(s_probePeriod, Probe);
            };
        }
    }

    private void Read() => Send(node => cluster.Get(node, _key, timeoutSeconds: TimeoutSeconds), read =>
    {
        var isHeld = _isKeyWritten && read.Result is not null && cluster.Now < _validUntil;
        Require(
            !isHeld || read.Value == $"{_leaseId}",
            $"{_key} has the value {read.Value ?? "null"}, but lease {_leaseId} lasts until {_validUntil.TotalSeconds:F3} s");
        ScheduleNextAction();
    });

    private void Require(bool condition, FormattableString failureMessage)
    {
        if (!condition)
            throw new GuaranteeViolationException(
                nameof(SimulatedLeaseHolder), $"{FormattableString.Invariant(failureMessage)} (it is {cluster.Now})");
    }

    /// <summary>Sends a request to a random running node.</summary>
    private void Send(Func<SimulatedNode, SimulatedRequest> send, Action<SimulatedRequest> onCompleted)
    {
        var node = random.Pick(cluster.Nodes);
        if (!node.IsRunning)
        {
            After(s_pause, () => Send(send, onCompleted));
            return;
        }

        IsBusy = true;
        var request = send(node);
        request.Completed = End;
        if (request.IsEnded) End();

        void End()
        {
            IsBusy = false;
            onCompleted(request);
        }
    }
}
