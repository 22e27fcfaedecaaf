using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine.Transactions;

/// <summary>A txn with very many small parts takes little memory, or memory that is charged to the budget.</summary>
public sealed class TxnMemoryTests
{
    private static readonly Dictionary<string, Func<TxnRequest>> s_shapes = new()
    {
        ["nested txns"] = () => CreateTree(_ => Nested(Nested(Nested(Nested())))),
        ["comparisons"] = () => CreateTree(_ => Nested([Version("k", Compare.Types.CompareResult.Equal, 0)], [])),
        ["old reads"] = () => CreateTree(_ => Get("k", revision: 1)),
        ["empty operations"] = () => CreateTree(_ => new()),
        ["writes that do not run"] = () => Do(Else([.. CreateTree(CreateWrite).Success])),
        ["equal puts"] = () => CreateTree(_ => Put("k", "")),
    };

    public static TheoryData<string> Shapes => [.. s_shapes.Keys];

    [Theory]
    [MemberData(nameof(Shapes))]
    public void Admitting_a_txn_allocates_nothing(string shape)
    {
        var command = Command.Encode(CommandKind.Txn, s_shapes[shape]());

        var allocatedBytes = CountAllocatedBytes(() =>
        {
            RequestCost.NeedsEstimate(command);
            CommandGrowth.GetMaxBytes(command);
        });

        // The runtime's count can be off by one allocation context of 8 KiB.
        allocatedBytes.ShouldBeLessThan(10_000);
        command.Length.ShouldBeGreaterThan(10_000);
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    public void A_follower_allocates_less_than_twice_the_request(string shape)
    {
        var command = Command.Encode(CommandKind.Txn, s_shapes[shape]());
        var store = new KeyValueStore();

        var allocatedBytes = CountAllocatedBytes(() => Apply(store, command, isAwaited: false));

        allocatedBytes.ShouldBeLessThan(2 * command.Length);
    }

    [Fact]
    public void The_parts_of_an_answer_are_charged_before_they_are_allocated()
    {
        var txn = s_shapes["nested txns"]();
        txn.Success.Add(Put("k"));
        var command = Command.Encode(CommandKind.Txn, txn);
        var answerBytes = Apply(new(), command, isAwaited: true).Payload.Length;
        var memory = new MemoryBudget(2 * answerBytes);
        var store = new KeyValueStore(memory: memory);

        var result = Apply(store, command, isAwaited: true);

        answerBytes.ShouldBeGreaterThan(command.Length);
        result.ShouldBe(Rejection.ResponseLost.At(2));
        memory.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public void A_small_answer_needs_no_budget()
    {
        var store = new KeyValueStore(memory: new(0));
        var txn = Do([.. Enumerable.Range(0, 35).Select(i => Nested([.. Enumerable.Range(0, 20).Select(_ => Get("k"))]))]);
        Apply(store, Command.Encode(CommandKind.Txn, Do(Put("k", ""))), isAwaited: true);

        var result = Apply(store, Command.Encode(CommandKind.Txn, txn), isAwaited: true);

        result.Payload.Length.ShouldBeInRange(MemoryBudget.SmallBytes * 7 / 8, MemoryBudget.SmallBytes);
    }

    private static RequestOp CreateWrite(int number) => number % 2 == 0 ? Put($"{number}", "") : Delete($"{number}");

    /// <summary>Returns a txn with 27,000 operations in three levels.</summary>
    private static TxnRequest CreateTree(Func<int, RequestOp> create)
    {
        var operations = Enumerable.Range(0, 27_000).Select(create);
        return Do([.. operations.Chunk(30).Select(group => Nested(group)).Chunk(30).Select(group => Nested(group))]);
    }

    private static CommandResult Apply(KeyValueStore store, ReadOnlyMemory<byte> command, bool isAwaited)
    {
        var result = store.Begin(1, command, isAwaited);
        while (result is null)
        {
            store.Current.BackgroundWork?.Invoke();
            result = store.Continue();
        }

        return result;
    }

    /// <summary>Counts the second run, because the first also initializes types.</summary>
    private static long CountAllocatedBytes(Action action)
    {
        action();
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
