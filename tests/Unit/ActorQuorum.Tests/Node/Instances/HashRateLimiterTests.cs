using ActorQuorum.Node.Instances;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class HashRateLimiterTests
{
    private const int MiB = 1 << 20;

    private readonly ManualTime _time = new();

    [Theory]
    [InlineData(1, 1_000, 0, 10)]
    [InlineData(1_000, 1, 0, 10)]
    [InlineData(1, 1_000, 20, 40)]
    [InlineData(1_000, 1, 20, 40)]
    public void Hashes_together_keep_to_the_rate_and_to_half_of_the_time(int hashes, int pieces, int pieceMilliseconds, int seconds)
    {
        var pace = new HashRateLimiter(100 * MiB, _time, (pause, _) => _time.Pause(pause));
        for (var hash = 0; hash < hashes; hash++)
        {
            pace.Run(
                onHashed =>
                {
                    for (var piece = 0; piece < pieces; piece++)
                    {
                        _time.Pause(TimeSpan.FromMilliseconds(pieceMilliseconds));
                        onHashed(MiB);
                    }

                    return 0;
                },
                default);
        }

        _time.GetElapsedTime(0).TotalSeconds.ShouldBe(seconds, tolerance: 0.1);
    }

    [Fact]
    public void A_hash_ends_when_its_caller_gives_up()
    {
        using var caller = new CancellationTokenSource();
        Should.Throw<OperationCanceledException>(() => new HashRateLimiter(MiB, _time).Run(
            onHashed =>
            {
                caller.Cancel();
                onHashed(MiB);
                return 0;
            },
            caller.Token));
    }
}
