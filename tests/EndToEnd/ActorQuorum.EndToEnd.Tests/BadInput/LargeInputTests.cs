using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

public sealed class LargeInputTests
{
    private const int HeapBytes = 64 << 20;

    [Fact]
    public async Task A_line_that_does_not_fit_the_heap_is_rejected()
    {
        using var files = ScratchFolder.InTemp();
        var file = files.Write("large.txt", new string('a', HeapBytes / 2));

        var run = await CliProcess.RunAsync(CliProcess.Start(HeapBytes, ["txn", file]));

        run.ExitCode.ShouldBe(2, run.ToString());
        run.HasPrinted("more memory, because the limit is an eighth of its heap").ShouldBeTrue(run.ToString());
    }
}
