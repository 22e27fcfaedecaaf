using ActorQuorum.Platform;

namespace ActorQuorum.Tests.Platform;

public sealed class AnswerBufferTests
{
    [Fact]
    public void A_returned_answer_cannot_be_read_and_other_memory_is_left_alone()
    {
        var answer = AnswerBuffer.Rent(100_000, MemoryBudget.Unlimited);
        var other = new byte[100_000];

        AnswerBuffer.Return(answer[10..]);
        AnswerBuffer.Return(answer);
        AnswerBuffer.Return(other);

        Should.Throw<ObjectDisposedException>(() => answer.ToArray());
        AnswerBuffer.Rent(100_000, MemoryBudget.Unlimited).Span.Fill(1);
        other.ShouldAllBe(next => next == 0);
    }
}
