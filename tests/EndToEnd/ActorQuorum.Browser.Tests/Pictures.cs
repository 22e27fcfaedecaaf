namespace ActorQuorum.Browser.Tests;

/// <summary>
/// Screenshots for the documentation. <c>PICTURES=1 dotnet test tests/EndToEnd/ActorQuorum.Browser.Tests --filter Pictures</c> updates the
/// files in <c>docs/images</c>. Otherwise, only the size of each screenshot is checked.
/// </summary>
internal static class Pictures
{
    private const int MaxBytes = 150_000;

    private const int Width = 1100;
    private const int Height = 800;
    private const int PhoneWidth = 390;
    private const int HeightAboveCharts = 715;

    public static bool AreSaved => Environment.GetEnvironmentVariable("PICTURES") is not null;

    /// <summary>Bypasses the content security policy, so that tests can wait for JavaScript expressions.</summary>
    public static BrowserNewContextOptions Context { get; } =
        new() { ViewportSize = new() { Width = Width, Height = Height }, BypassCSP = true };

    public static async Task TakeDarkAsync(IPage page, string name)
    {
        await page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
        await TakeAsync(page, name, isWholePage: true);
        await page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });
    }

    public static Task TakeOnPhoneAsync(IPage page, string name) => TakeInWindowAsync(page, name, PhoneWidth, Height);

    public static Task TakeTopAsync(IPage page, string name) => TakeInWindowAsync(page, name, Width, HeightAboveCharts);

    public static async Task TakeAsync(IPage page, string name, bool isWholePage = false)
    {
        var picture = await page.ScreenshotAsync(
            new() { FullPage = isWholePage, Animations = ScreenshotAnimations.Disabled, Caret = ScreenshotCaret.Hide });
        picture.Length.ShouldBeInRange(1, isWholePage ? 2 * MaxBytes : MaxBytes, name);
        if (!AreSaved) return;
        var folder = Directory.CreateDirectory(Path.Combine(Repository.Root, "docs", "images"));
        await File.WriteAllBytesAsync(Path.Combine(folder.FullName, name + ".png"), picture);
    }

    private static async Task TakeInWindowAsync(IPage page, string name, int width, int height)
    {
        await page.SetViewportSizeAsync(width, height);
        await TakeAsync(page, name);
        await page.SetViewportSizeAsync(Width, Height);
    }
}
