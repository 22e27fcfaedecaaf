using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>
/// Each reply of a leader must reach its follower once, or be replaced by an error. No message, tick or queue may exceed its size limit.
/// </summary>
internal sealed class ReplyDelivery(Random random)
{
    private const int MaxAnswerBytes = 5 << 20;
    private const int TickBytes = 4 << 20;
    private const int MaxWaitTicks = 100;

    private static readonly byte[] s_bytes = new byte[MaxAnswerBytes + 1];

    private readonly RecordedPeers _peers = new();

    // The unlimited parent keeps the large sizes from starting collections.
    private readonly MemoryBudget _memory = new(random.Pick(16L << 20, 1L << 30), new(long.MaxValue / 2));
    private readonly Dictionary<long, (MemberId To, int Tick, bool MayFail)> _open = [];
    private readonly List<int> _largeSizes = [];
    private int _tick;
    private long _lastId;

    private RequestOutbox Outbox => field ??= new(_peers, _memory, MaxAnswerBytes);

    [PropertyTest("reply-delivery", seeds: 12)]
    public static void Each_reply_or_an_error_reaches_its_follower_once_within_the_limits(ulong seed) =>
        new ReplyDelivery(new((int)seed)).Execute();

    private void Execute()
    {
        for (var round = 0; round < 10; round++)
        {
            var maxBytes = random.Pick(10_000, 1 << 20, MaxAnswerBytes);
            for (var count = random.Pick(3, 30, 300); count > 0; count--) Reply(random.OneIn(20) ? s_bytes.Length : random.Next(maxBytes));
            Collect();
            while (_open.Count > 0) Tick();
            Check.Equal(0, _memory.ReservedBytes);
            Tick();
            ExceedFrame();
            Forward();
        }

        for (var count = random.Next(9); count > 0; count--) Reply(random.Next(MaxAnswerBytes));
        Outbox.DropWaiting();
        Check.Equal(0, _memory.ReservedBytes);
    }

    private void Reply(int size)
    {
        var to = new MemberId((ulong)random.Next(2, 4));
        var lacksMemory = size > MemoryBudget.SmallBytes && _memory.ReservedBytes + size > _memory.MaxBytes;
        _open.Add(++_lastId, (to, _tick, size > MaxAnswerBytes || lacksMemory || _peers.IsFull));
        Outbox.Send(to, new ForwardReply(_lastId, new(0, null, 1, s_bytes.AsMemory(0, size)), null, null));
    }

    private void ExceedFrame()
    {
        _peers.IsFull = true;
        Reply(random.Next(1 << 20, MaxAnswerBytes));
        _peers.IsFull = false;
        Collect();
        _open.ShouldBeEmpty();
    }

    /// <summary>Requests stay back exactly while the connection to the leader has a long queue.</summary>
    private void Forward()
    {
        var forward = new Forward(1, RequestKind.Command, s_bytes.AsMemory(0, random.Next(40_000)), TimeSpan.FromSeconds(1));
        _peers.IsUp = false;
        Check.That(!Outbox.Send(new(2), forward));
        _peers.IsUp = true;

        // The sender learns at once of a large request that cannot be sent, and at the end of the turn of a small one.
        _peers.IsFull = true;
        var isSmall = forward.Payload.Length <= MemoryBudget.SmallBytes;
        Check.Equal(isSmall, Outbox.Send(new(2), forward));
        Check.Equal(isSmall ? 1 : 0, Outbox.Flush().Count);
        _peers.IsFull = false;

        var isBackedUp = false;
        foreach (var queuedBytes in random.Few(5, () => random.Next(16 << 20)).Concat([0, 0]))
        {
            Check.Equal(!isBackedUp, Outbox.Send(new(2), forward));
            Outbox.Flush().ShouldBeEmpty();
            Check.Equal(isBackedUp ? 0 : 1, _peers.Take().Length);
            _peers.Queue = new(1, queuedBytes);
            isBackedUp = queuedBytes > 8 << 20;
            for (var count = random.Next(1, 4); count > 0; count--) Tick();
        }
    }

    private void Tick()
    {
        var waiting = _open.Count;
        _tick++;
        _largeSizes.Clear();
        Outbox.Tick();
        Collect();
        Check.That(waiting == 0 || _open.Count < waiting, "a tick sent no waiting reply", (waiting, _open.Count));
        Assert.DoesNotContain(_open.Values, reply => _tick - reply.Tick > MaxWaitTicks);
    }

    private void Collect()
    {
        Outbox.Flush().ShouldBeEmpty();
        foreach (var (to, message) in _peers.Take())
        {
            var replies = RouterFixture.Unpack(message).Cast<ForwardReply>().ToList();
            var size = replies.Sum(reply => reply.Result?.Payload.Length ?? 0);
            replies.ShouldNotBeEmpty();
            Check.InRange(size, 0, replies.Count == 1 ? MaxAnswerBytes : 64 << 10);
            if (replies.Count == 1 && size > MemoryBudget.SmallBytes) _largeSizes.Add(size);
            foreach (var reply in replies)
            {
                Check.That(_open.Remove(reply.RequestId, out var open) && open.To == to, (reply, open, to));
                if (reply.Result is not null) continue;
                Check.Equal(QuorumError.OutcomeUnknown, reply.Error);
                Check.That(open.MayFail || _tick - open.Tick >= MaxWaitTicks, "a reply was dropped without need", (_tick, open));
            }
        }

        if (_largeSizes.Count > 1) Check.InRange(_largeSizes.Sum(), 0, TickBytes);
    }
}
