using ActorQuorum.Platform;

namespace ActorQuorum.Tests.Platform;

public sealed class PooledResponseBufferTests
{
    [Fact]
    public void A_returned_answer_cannot_be_read_and_other_memory_is_left_alone()
    {
        var answer = PooledResponseBuffer.Rent(100_000, MemoryBudget.Unlimited);
        var other = new byte[100_000];

        PooledResponseBuffer.Return(answer[10..]);
        PooledResponseBuffer.Return(answer);
        PooledResponseBuffer.Return(other);

        Should.Throw<ObjectDisposedException>(() => answer.ToArray());
        PooledResponseBuffer.Rent(100_000, MemoryBudget.Unlimited).Span.Fill(1);
        other.ShouldAllBe(next => next == 0);
    }
}
