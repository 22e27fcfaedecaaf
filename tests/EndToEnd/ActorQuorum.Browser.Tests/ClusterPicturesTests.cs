namespace ActorQuorum.Browser.Tests;

/// <summary>Takes the screenshots of the cluster page.</summary>
[Collection(BrowserCollection.Name)]
public sealed class ClusterPicturesTests(Browser browser)
{
    private const int Writers = 4;

    private const string ButtonsFit = """
        [...document.querySelectorAll('.members button')].map(button => {
          const [inner, outer] = [button, button.closest('.wide')].map(element => element.getBoundingClientRect());
          return inner.left > outer.left - 1 && inner.right < outer.right + 1;
        })
        """;

    [SkippableFact]
    public async Task The_pictures_of_the_cluster_are_small()
    {
        await using var cluster = await WebCluster.StartAsync();
        using var cancellation = new CancellationTokenSource();
        var writers = Enumerable.Range(0, Writers).Select(i => WriteAsync(cluster, i, cancellation.Token)).ToArray();
        var first = await cluster.LeaderAsync();
        await cluster.StopAsync(first);
        await cluster.LeaderAsync();
        var page = await browser.OpenAsync(cluster.GetPageUrl(await cluster.FollowerAsync()), context: Pictures.Context);
        await ClusterPageTests.WaitForHeadingAsync(page, "Working, but needs attention");

        // The sparkline needs a few data points.
        await page.WaitForFunctionAsync("document.querySelector('polyline')?.points.length > 5");
        await Pictures.TakeAsync(page, "cluster-fault");
        await cluster.StartAsync(first);
        await ClusterPageTests.WaitForHeadingAsync(page, "Healthy");

        // The charts take minutes to fill, which only the documentation needs.
        if (Pictures.AreSaved)
            await page.WaitForFunctionAsync("document.querySelector('.plot').ariaValueMax >= 9", null, new() { Timeout = 0 });
        (await page.EvaluateAsync<bool[]>(ButtonsFit)).Distinct().ShouldBe([true], "each button of a member lies inside the table's box");
        await Pictures.TakeTopAsync(page, "cluster");
        await Pictures.TakeDarkAsync(page, "cluster-dark");
        await Pictures.TakeOnPhoneAsync(page, "cluster-phone");
        await cancellation.CancelAsync();
        await Task.WhenAll(writers);
    }

    /// <summary>Generates some load for the screenshots.</summary>
    private static async Task WriteAsync(WebCluster cluster, int writer, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (var i = 0; !cancellationToken.IsCancellationRequested; i++)
        {
            try
            {
                await timer.WaitForNextTickAsync(cancellationToken);
                await cluster.Nodes.First().Store.PutAsync($"sensor/{writer}/{i % 10}", $"{i}", cancellationToken: cancellationToken);
            }
            catch (Exception e) when (e is QuorumException or OperationCanceledException or InvalidOperationException)
            {
                // There is no leader for a moment.
            }
        }
    }
}
