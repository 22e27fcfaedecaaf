using ActorQuorum.Commands;

namespace ActorQuorum.AkkaHosting.Tests.Discovery;

/// <summary>A connection to a node that a test can cut, and whose transactions it can delay or fail.</summary>
internal sealed class QuorumLink(QuorumNode node) : WrappedNode(node)
{
    private volatile bool _isDown = true;
    private int _queries;

    public bool IsDown
    {
        get => _isDown;
        set => _isDown = value;
    }

    /// <summary>The number of answered queries.</summary>
    public int Queries => Volatile.Read(ref _queries);

    /// <summary>Runs before the node gets a transaction.</summary>
    public Func<Task> BeforeTransaction { get; set; } = () => Task.CompletedTask;

    /// <summary>Runs after a transaction was applied, and before the caller gets the answer.</summary>
    public Func<Task> AfterTransaction { get; set; } = () => Task.CompletedTask;

    public override async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        ThrowIfDown();
        var isTransaction = Command.TryDecode(command, out var kind, out _) && kind == CommandKind.Txn;
        if (isTransaction) await BeforeTransaction().WaitAsync(cancellationToken);
        var result = await base.ProposeAsync(command, cancellationToken);
        if (isTransaction) await AfterTransaction().WaitAsync(cancellationToken);
        return result;
    }

    public override async Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default)
    {
        ThrowIfDown();
        var answer = await base.QueryAsync(query, consistency, cancellationToken);
        Interlocked.Increment(ref _queries);
        return answer;
    }

    private void ThrowIfDown()
    {
        if (IsDown) throw new QuorumException(QuorumError.NoLeader, "the link is down");
    }
}
