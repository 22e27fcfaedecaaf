namespace ActorQuorum.Browser.Tests;

/// <summary>Test classes of this collection share one browser. Each page has its own cookies and storage.</summary>
[CollectionDefinition(Name)]
public sealed class BrowserCollection : ICollectionFixture<Browser>
{
    public const string Name = "browser";
}

/// <summary>A headless instance of the installed Chromium.</summary>
public sealed class Browser : IAsyncLifetime
{
    private static readonly string[] s_names = ["chromium", "chromium-browser", "google-chrome"];

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    public async Task InitializeAsync()
    {
        if (Find() is not { } program) return;
        _playwright = await Playwright.CreateAsync();

        // Chromium cannot create its sandbox as root, for example in a container.
        string[] arguments = Environment.IsPrivilegedProcess ? ["--no-sandbox"] : [];
        _browser = await _playwright.Chromium.LaunchAsync(new() { ExecutablePath = program, Args = arguments });
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.DisposeAsync();
        _playwright?.Dispose();
    }

    /// <summary>Opens a page, or skips the test if there is no browser. <paramref name="prepare"/> runs before navigation.</summary>
    public async Task<IPage> OpenAsync(string url, Func<IPage, Task>? prepare = null, BrowserNewContextOptions? context = null)
    {
        Skip.If(_browser is null, "No Chromium is installed (Debian's package chromium).");
        var page = await (await _browser.NewContextAsync(context)).NewPageAsync();
        page.SetDefaultTimeout((float)Eventually.Deadline.TotalMilliseconds);
        if (prepare is not null) await prepare(page);
        await page.GotoAsync(url);
        return page;
    }

    private static string? Find() =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .SelectMany(folder => s_names.Select(name => Path.Combine(folder, name)))
            .FirstOrDefault(File.Exists);
}
