using System.Runtime.InteropServices;
using System.Text;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// A processor's handler runs the same operations on its transaction and on a dictionary, and ends at a limit, just past it, or with an
/// error. The results must match, and a failed handler must change nothing.
/// </summary>
internal sealed class HandlerTransactions(Random random)
{
    private static readonly byte[] s_zeros = new byte[ProcessorTransaction.WriteLimitBytes + 1];

    private SortedDictionary<string, string> _keys = new(StringComparer.Ordinal);
    private ProcessorTransaction _last = null!;
    private int _operations;
    private int _writtenBytes;
    private int _reports;
    private string? _error;

    [PropertyTest("handler-transactions", seeds: 3)]
    public static void A_handlers_transaction_matches_a_dictionary_and_enforces_its_limits(ulong seed) =>
        new HandlerTransactions(new((int)seed)).Run();

    private void Run()
    {
        var store = new KeyValueStore(processors: Drive.Register(Handle, () => _reports++)).Load();
        for (var step = 0; step < 150; step++)
        {
            var before = new SortedDictionary<string, string>(_keys, StringComparer.Ordinal);
            var revision = store.Revision;
            _operations = _writtenBytes = _reports = 0;
            _error = null;
            var result = store.Apply(1, ProcessFields.Encode("p", default));

            result.IsSuccess.ShouldBe(_error is null, result.Error);
            result.Error?.ShouldContain(_error!);
            result.Error?.Length.ShouldBeLessThan(1100);
            _reports.ShouldBe(_error == "failed" ? 1 : 0);
            if (_error is not null) _keys = before;
            StringCommands.ReadContent(store).ShouldBe(_keys, ignoreOrder: true);
            store.Revision.ShouldBe(_keys.SequenceEqual(before) ? revision : revision + 1);
            Should.Throw<InvalidOperationException>(() => _last.Get("a"));
            ProcessorExecution.ThrowIfInHandler();
        }

        Should.Throw<MissingProcessorException>(() => store.Apply(1, ProcessFields.Encode("other", default)));
        FailOnOneMachine();
        ReadLargeRange();
        foreach (var keys in new[] { random.Next(1000), 1000, random.Next(1001, 2000) }) ReadWithoutLimit(keys);
    }

    /// <summary>A draft gets every key. A command without an outcome keeps its earlier result, and reports a truncation.</summary>
    private static void ReadWithoutLimit(int keys)
    {
        var isReported = false;
        ProcessorHandler count = (transaction, _) =>
        {
            for (var i = 0; i < keys; i++) transaction.Put($"{i}", "");
            return $"{transaction.Range(StoreRange.All).Count}";
        };
        var store = new KeyValueStore(processors: new([new("p", count)]) { OnRangeTruncated = (_, _) => isReported = true }).Load();
        var command = ProcessFields.Encode("p", default);
        new ProcessorDraft(store.View.Index, 1, store.Handlers).Evaluate(ProcessFields.Of(command), 1).Result.ToStringUtf8()
            .ShouldBe($"{keys}", "a draft reads every key");
        Encoding.UTF8.GetString(store.Apply(1, command).Payload.Span).ShouldBe($"{Math.Min(keys, 1000)}", "an old entry keeps its result");
        isReported.ShouldBe(keys > 1000, $"only a truncated range is reported, and this one has {keys} keys");
    }

    /// <summary>A lack of memory differs between members, so only the leader's draft may turn it into a result.</summary>
    private void FailOnOneMachine()
    {
        var failure = random.Pick<Exception>(new InsufficientMemoryException(), new InsufficientExecutionStackException());
        var store = new KeyValueStore(processors: Drive.Register((_, _) => throw failure)).Load();
        var command = ProcessFields.Encode("p", default);
        new ProcessorDraft(store.View.Index, 1, store.Handlers).Evaluate(ProcessFields.Of(command), 1).Error.ShouldContain("failed");
        Record.Exception(() => store.Apply(1, command)).ShouldBe(failure);
    }

    /// <summary>A handler gets all values of a large range, but only the first 4 MiB from the disk stay in memory for certain.</summary>
    private void ReadLargeRange()
    {
        var valueBytes = random.Next(300_000, 600_000);
        List<Bytes> values = [];
        var fixture = new ValueFixture(processors: Drive.Register((store, payload) =>
        {
            values.AddRange(store.Range(StoreRange.All).Select(pair => pair.Value));
            values.Count(value => MemoryMarshal.TryGetArray(value.Memory, out _)).ShouldBe((4 << 20) / valueBytes);
            GC.Collect();
            return string.Concat(values.Select(value => (char)value.Span[valueBytes - 1]));
        }));
        const string Letters = "abcdefghijklmnop";
        foreach (var letter in Letters) fixture.Put($"{letter}", new(letter, valueBytes));
        fixture.Values.WriteBuffer.WriteAll();
        Encoding.UTF8.GetString(fixture.Apply(ProcessFields.Encode("p", default))!.Payload.Span).ShouldBe(Letters);
    }

    private Bytes Handle(ProcessorTransaction store, Bytes payload)
    {
        _last = store;
        for (var left = random.Next(8); left > 0; left--) Operate(store, random.Pick("a", "b", "c"));
        var excess = random.Next(2);
        try
        {
            switch (random.Next(12))
            {
                case 0:
                    _error = excess > 0 ? "reads and writes" : null;
                    for (; _operations < ProcessorTransaction.OperationLimit + excess; _operations++) store.Get("z");
                    break;
                case 1:
                    _error = excess > 0 ? "MiB written" : null;
                    store.Put("z", new(s_zeros.AsMemory(0, ProcessorTransaction.WriteLimitBytes - _writtenBytes - 2 + excess)));
                    store.Delete("z");
                    break;
                case 2:
                    _error = excess > 0 ? "a result over" : null;
                    return new(s_zeros.AsMemory(0, ProcessorTransaction.ResultLimitBytes + excess));
                case 3:
                    Exception? refusal = null;
                    var thread = new Thread(() => refusal = Record.Exception(() => store.Put("other thread", "")));
                    thread.Start();
                    thread.Join();
                    refusal.ShouldBeOfType<InvalidOperationException>();
                    break;
                case 4:
                    _error = "failed";
                    random.Pick<Action>(
                        ProcessorExecution.ThrowIfInHandler, () => store.Put("", ""), () => store.Range(StoreRange.All, 0))();
                    break;
            }
        }
        catch (ProcessorException) when (random.OneIn(2))
        {
            return random.OneIn(2) ? payload : throw new InvalidOperationException("The handler hides the limit.");
        }

        if (_error is not null || !random.OneIn(8)) return payload;
        _error = "no thanks";
        throw new ProcessorException(_error + new string('!', random.Next(2000)));
    }

    private void Operate(ProcessorTransaction store, string key)
    {
        _operations++;
        switch (random.Next(6))
        {
            case 0: (store.Get(key)?.ToString()).ShouldBe(_keys.GetValueOrDefault(key)); break;
            case 1: store.Count(StoreRange.All).ShouldBe(_keys.Count); break;
            case 2:
                store.Range(StoreRange.All, 2).Select(pair => $"{pair}").ShouldBe(_keys.Take(2).Select(pair => $"{pair}"));
                _operations += Math.Min(2, _keys.Count);
                break;
            case 3:
                if (_keys.ContainsKey(key)) _writtenBytes += key.Length;
                store.Delete(key).ShouldBe(_keys.Remove(key));
                break;
            default:
                _keys[key] = $"{store.Revision}.{_operations}";
                _writtenBytes += key.Length + _keys[key].Length;
                store.Put(key, _keys[key]);
                break;
        }
    }
}
