using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Late retries of writes with numbers and idempotency keys arrive while the store expires old results, and then one table is filled past
/// its limit. No write may be applied twice, and none may be forgotten within the limits.
/// </summary>
internal sealed class WriteDeduplication(Random random)
{
    private readonly KeyValueStore _store = new KeyValueStore().Load();

    [PropertyTest("write-deduplication", seeds: 5)]
    public static void No_write_is_applied_twice_and_none_is_forgotten_within_the_limits(ulong seed)
    {
        var test = new WriteDeduplication(new((int)seed));
        test.SendCopies();
        switch (seed % 5)
        {
            case 0: test.FillKeys(); break;
            case 1: test.FillSessions(sessions: int.MaxValue, limit: 16_384); break;
            case 2: test.FillSessions(sessions: 1, limit: 32_768); break;
            case 3: test.FillSessions(sessions: 100, limit: 131_072); break;
            default: test.FillResults(); break;
        }
    }

    private void SendCopies()
    {
        List<(byte[] Command, long Index, CommandResult Result)> sent = [];
        Dictionary<string, (int Ttl, long Index, CommandResult Result)> keys = [];
        var forgottenIndex = 0L;
        for (var index = 2L; index < 1500; index++)
        {
            if (random.OneIn(100)) _store.Install(_store);
            var leases = _store.Index.Leases.Count;
            if (random.OneIn(10))
            {
                var keysUpTo = index - random.Next(1, 10);
                if (random.OneIn(3)) forgottenIndex = Math.Max(forgottenIndex, index - random.Next(1, 5));
                _store.Apply(index, DeduplicationTables.EncodeForget(forgottenIndex, keysUpTo)).Error.ShouldBeNull();
                keys = keys.Where(key => key.Value.Index > keysUpTo).ToDictionary();
            }
            else if (sent.Count > 20 && random.OneIn(2))
            {
                var first = sent[^random.Next(1, 20)];
                var known = _store.Retries.FindEarlierResult(first.Command);
                _store.Apply(index, first.Command).ShouldEqual(known);
                if (first.Index > forgottenIndex) known.ShouldEqual(first.Result);
                _store.Index.Leases.Count.ShouldBe(leases);
            }
            else
            {
                var user = random.Next(3);
                var key = (byte)random.Next(3);
                var ttl = random.Pick(60, 60, 70);
                var isValid = !random.OneIn(6);
                var grant = LeaseRequests.Grant(isValid ? index : 0, ttl, new(CallerKind.User, $"{user}", 1));
                var command = WriteEnvelope.AddNumber(WriteEnvelope.AddKey(grant.Span, [key]), new(user, index, 0, index - 1));
                var isKnown = keys.TryGetValue($"{user} {key}", out var first);
                (_store.Retries.FindEarlierResult(command) is not null).ShouldBe(isKnown);
                var result = _store.Apply(index, command);
                if (isKnown) result.ShouldEqual(first.Ttl == ttl ? first.Result : Rejection.IdempotencyKeyReused.At(1));
                else if (isValid) keys[$"{user} {key}"] = (ttl, index, result);
                _store.Index.Leases.Count.ShouldBe(isValid && !isKnown ? leases + 1 : leases);
                sent.Add((command, index, result));

                var stolen = WriteEnvelope.AddNumber(StringCommands.Put("a", "").Span, new(user, index + random.Next(2), 0, index - 1));
                _store.Apply(index, stolen).Error.ShouldBe(EtcdErrors.SessionExpired);
            }

            _store.View.Writes.OldestKey.ShouldBe(keys.Values.Select(key => key.Index).DefaultIfEmpty().Min());
        }
    }

    private void FillSessions(int sessions, int limit)
    {
        var writes = new DeduplicationTables();
        var end = limit + random.Next(2, 3000);
        for (var index = 1; index <= end; index++)
        {
            writes.Check(GetAttempt(index), index).ShouldBeNull();
            writes.Add(GetAttempt(index), index, new(0, null, index, default));
            if (index == limit) writes = Reload(writes);
            if (index != limit && index != limit + 1 && index != end) continue;

            var forgotten = Enumerable.Range(1, index).Where(old => writes.Find(GetAttempt(old), true)?.Revision != old).ToList();
            (index - forgotten.Count).ShouldBeInRange(index == limit ? limit : limit * 9 / 10, limit);
            Enumerable.Range(1, index).Where(old => writes.IsExpired(GetAttempt(old))).SequenceEqual(forgotten).ShouldBeTrue();
        }

        WriteAttempt GetAttempt(int index) => new("", new(index % sessions, index, 0, index - 1), null);
    }

    private static DeduplicationTables Reload(DeduplicationTables writes)
    {
        var stream = new StateStream();
        foreach (var step in writes.Capture()!) step(stream);
        var reloaded = DeduplicationTables.ReadFrom(stream);
        reloaded.Summary.ShouldBe(writes.Summary);
        return reloaded;
    }

    private void FillKeys()
    {
        var writes = new DeduplicationTables();
        var room = random.Next(1, 5);
        for (var key = room; key < 262_144; key++) writes.Add(new("", null, new((UInt128)key, 0)), 1, new(0, null, 1, default));
        _store.ReplaceState(new(new(), 1, -1, AuthState.Initial, AlarmSet.None, FeatureLevel.Current) { Writes = writes });
        HashSet<byte> keys = [];
        var put = StringCommands.Put("a", "");
        for (var index = 2; index < 50; index++)
        {
            var key = (byte)random.Next(8);
            if (keys.Count < room) keys.Add(key);
            _store.Apply(index, WriteEnvelope.AddKey(put.Span, [key])).Error.ShouldBe(keys.Contains(key) ? null : EtcdErrors.TooManyKeys);
            _store.Apply(index, WriteEnvelope.AddNumber(put.Span, new(1, index, 0, 0))).Error.ShouldBeNull();
        }

        writes.Keys.ForgetUpTo(long.MaxValue);
        (writes.Keys.SizeBytes, writes.Keys.IsFull).ShouldBe((0, false));
    }

    /// <summary>A result that does not fit must still report whether its write took effect.</summary>
    private void FillResults()
    {
        const int LimitBytes = 20_000;
        var results = new ResultBudget(LimitBytes);
        Queue<CommandResult> kept = [];
        for (var step = 0; step < 3000; step++)
        {
            var size = random.Pick(10, 64, 1000, 4096, 4097);
            var error = random.Pick("", "x") + string.Concat(Enumerable.Repeat("\U0001F600", size / 4));
            var result = random.Pick<CommandResult>(new(0, null, step, new byte[size]), new(9, error, step, default));
            var hasRoom = size <= 64 || results.SizeBytes + size + 2 <= LimitBytes;
            var copy = results.Keep(result);
            if (hasRoom && size <= 4096) copy.ShouldBe(result);
            else if (!result.IsSuccess) error.ShouldStartWith(Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(copy.Error!)), Case.Sensitive);
            else if (copy != result || size > 4096) copy.ShouldBe(Rejection.ResponseNotKept.At(step));
            results.Keep(Rejection.ResponseLost.At(step)).ShouldBe(Rejection.ResponseNotKept.At(step));
            kept.Enqueue(copy);
            kept.Sum(next => Math.Max(0, next.Payload.Length + (2 * next.Error?.Length ?? 0) - 256)).ShouldBeLessThanOrEqualTo(LimitBytes);
            while (kept.Count > random.Next(10, 60)) results.Release(kept.Dequeue());
        }

        foreach (var result in kept) results.Release(result);
        results.SizeBytes.ShouldBe(0);
    }
}
